"""Tests of bids, explanations and arrival on a site with walls."""

import math
from random import Random
from types import SimpleNamespace

import numpy as np
import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.scripted_workers import ScriptedWorkers

from swarm_consensus.features.fleet.site.graph import paths
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.site.site import Site as LoadedSite
from swarm_consensus.features.fleet.tasks.messages import TaskResponse, WorkerUpdate
from swarm_consensus.features.fleet.tasks.protocol import site_distances
from swarm_consensus.features.fleet.tasks.protocol.allocation.bidder import Bidder
from swarm_consensus.features.fleet.tasks.protocol.allocation.config import BidderConfig, Method
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import STRAIGHT
from swarm_consensus.features.fleet.tasks.protocol.allocation.field import OpenTasks
from swarm_consensus.features.fleet.tasks.protocol.allocation.scoring import (
    PATH_LENGTH,
    PlannedRoute,
    RuleScoring,
    ScoringSetting,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    PlannedTask,
    Task,
    Worker,
)
from swarm_consensus.features.fleet.tasks.protocol.execution.arrival import standing_place
from swarm_consensus.features.fleet.tasks.protocol.operations import ReportKind
from swarm_consensus.features.fleet.tasks.protocol.site_distances import SiteDistances
from swarm_consensus.features.fleet.tasks.runtime.feature import TaskFeature
from swarm_consensus.features.fleet.tasks.runtime.held_tasks import HeldTask, worker_to_come
from swarm_consensus.features.fleet.tasks.settings import TaskSettings

SCORING = RuleScoring(ScoringSetting())


@pytest.fixture(scope='module')
def roadmap():
    """A wall at x = 5 to 5.4 with a door at y = 8, and a closed room beyond x = 12."""
    walls = np.pad(np.zeros((98, 148), bool), 1, constant_values=True)
    walls[:85, 50:54] = walls[:, 120] = True
    return load_roadmap(FloorGrid(walls, 0.1, (0.0, -1.0, 0.0)), 0.25)


def fleet(roadmap, method=Method.CBBA, **skills):
    """For a task at (6, 0), r1 is near but behind the wall, and r2 is in the same room."""
    site = SiteSettings(built=LoadedSite(roadmap, 0.1, ()))
    workers = ScriptedWorkers(2, site=site, tasks=TaskSettings(method=method))
    for name, x in (('r1', 4.5), ('r2', 10.0)):
        workers.says[name] = [WorkerUpdate(Worker(name, x, 0.0, **skills))]
    return workers


@pytest.mark.parametrize('method', Method)
def test_the_robot_with_the_shorter_path_gets_the_task(roadmap, method):
    workers = fleet(roadmap, method)
    assert (workers.add('t', 3, x=6.0), workers.tried) == ('DONE', ['r2'])


@pytest.mark.parametrize('method', Method)
def test_robots_with_different_maps_agree_on_one_winner(roadmap, method):
    # By its own distances, each robot would leave the task to the other.
    workers = (Worker('r1', 4.5, 0.0), SiteDistances(roadmap)), (Worker('r2', 10.0, 0.0), STRAIGHT)
    bidders = {
        worker.robot: Bidder(BidderConfig(worker.robot, 1, method), SCORING, Random(1), worker, by)
        for worker, by in workers
    }
    for bidder in bidders.values():
        bidder.add_tasks([Task('t', 6.0, 0.0)])
    for _ in range(100):
        for name, bidder in bidders.items():
            bidder.pass_time(1)
            bidder.step(0.0)
            for send in bidder.take_sends():
                bidders['r2' if name == 'r1' else 'r1'].receive(name, send.message)
    assert len({bidder.winners('t') for bidder in bidders.values()}) == 1
    assert [bidder.path for bidder in bidders.values()].count(('t',)) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ('x', 'text'), [(13.5, 'no path to (13.50, 0.00) from r1 at'), (40.0, 'no floor for a robot')]
)
@produces('task-impossible')
def test_an_unreachable_task_says_so_at_once(roadmap, x, text):
    workers = fleet(roadmap)
    workers.says = {name: [WorkerUpdate(Worker(name, 2.0, 0.0))] for name in workers.says}
    assert workers.add('t', 1, x=x) == 'OPEN'
    assert text in workers.swarm.outputs('r1', TaskResponse)[-1].reason
    (why,) = workers.explain('t').tasks
    assert why.code == 'unreachable' and text in why.text
    workers.work(2)
    (finding,) = workers.swarm.status('r1').status.findings
    assert finding.code == 'task-impossible' and text in finding.text
    assert (workers.add('next', 3, x=3.0), len(workers.tried)) == ('DONE', 1)
    assert workers.swarm.outputs('r1', TaskResponse)[-1].reason == ''


@pytest.mark.slow
@pytest.mark.parametrize(
    ('skills', 'fields', 'code'),
    [({'range_m': 10.0}, {}, 'out_of_range'), ({}, {'deadline_ms': 15_000}, 'too_late')],
)
def test_ranges_and_deadlines_count_the_detour(roadmap, skills, fields, code):
    workers = fleet(roadmap)
    workers.says = {name: [WorkerUpdate(Worker(name, 6.0, 0.0, **skills))] for name in workers.says}
    assert workers.add('t', 7, x=4.5, **fields) == 'OPEN'
    assert workers.explain('t').tasks[0].code == code


def test_the_gain_of_a_transport_is_the_change_of_the_whole_path(roadmap):
    distances, random = SiteDistances(roadmap), Random(1)
    scoring = RuleScoring(ScoringSetting(PATH_LENGTH, cost_per_m=0.01))
    points = [(random.choice((1, 4, 7, 10)), random.uniform(0, 8), 0.0) for _ in range(8)]
    tasks = [PlannedTask(f't{n}', *points[n], destination=points[n + 4]) for n in range(4)]

    def length(path):
        stops = [(2.0, 0.0), *[points[n + end][:2] for n in path for end in (0, 4)]]
        return sum(map(roadmap.distance, stops, stops[1:]))

    gains = scoring.gains(PlannedRoute(OpenTasks(tasks, distances), Worker('r', 2, 0), 0, (0, 1)))
    for place in (2, 3):
        for at, path in enumerate(((place, 0, 1), (0, place, 1), (0, 1, place))):
            added_m = (1 - gains[at, place]) * 100
            assert added_m == pytest.approx(length(path) - length((0, 1)), abs=1.0)


def test_a_step_searches_a_limited_part_and_bidding_still_ends(roadmap, monkeypatch):
    searches, search = [], paths.dijkstra
    monkeypatch.setattr(site_distances, 'LINK_WORK', 0)
    monkeypatch.setattr(site_distances, 'STEP_WORK', 3 * len(roadmap.graph.points))
    monkeypatch.setattr(paths, 'dijkstra', lambda *x, **y: searches.append(1) or search(*x, **y))
    tasks = [PlannedTask(f't{n}', 1, n / 5, destination=(8, n / 5, 0)) for n in range(30)]
    bidder = Bidder(BidderConfig('r', 1), SCORING, Random(1), None, SiteDistances(roadmap))
    bidder.set_worker(Worker('r', 2, 0))
    bidder.add_tasks(tasks)
    for _ in range(100):
        searches.clear()
        bidder.step(0.0)
        assert len(searches) <= 3
    assert len(bidder.path) == 5 and not searches


@pytest.mark.parametrize(('x', 'stands'), [(5.05, 4.7), (5.35, 5.7), (4.95, 4.7), (3.0, 3.0)])
def test_a_task_in_an_obstacle_is_served_from_its_own_side(roadmap, x, stands):
    assert math.dist(standing_place(roadmap, (x, 2.0)), (stands, 2.0)) < 0.15
    distances = SiteDistances(roadmap)
    near, far = (2.0, 8.0) if x < 5.2 else (8.0, 2.0)
    assert (
        distances.between((near, 2, 0), (x, 2, 0))
        < 4
        < 10
        < distances.between((far, 2, 0), (x, 2, 0))
    )


def test_the_next_task_starts_at_the_destination_of_a_transport(roadmap):
    task = PlannedTask('t', 4.0, 0.0, destination=(6.0, 0.0, 0.0))
    held = [HeldTask(SimpleNamespace(award=1), planned=task)]
    after = worker_to_come(Worker('r', 2.0, 0.0, range_m=50.0), held, 0, SiteDistances(roadmap))
    way_m = 2.0 + roadmap.distance((4.0, 0.0), (6.0, 0.0))
    assert after.x_m == 6.0 and way_m > 16
    assert (after.range_m, after.free_in_s) == pytest.approx((50 - way_m, way_m), abs=1.5)


@pytest.mark.slow
def test_a_failed_task_is_not_reserved_for_a_robot_without_a_path(roadmap):
    workers = fleet(roadmap)
    workers.says['r2'], workers.ends['r1'] = (
        [WorkerUpdate(Worker('r2', 13.5, 0.0))],
        ReportKind.FAILED,
    )
    workers.add('t', 8, x=6.0)
    assert workers.tried[:2] == ['r1', 'r1']


def test_past_positions_of_a_robot_do_not_stay_in_the_caches(roadmap, monkeypatch):
    monkeypatch.setattr(site_distances, 'TRIM_ABOVE', 10)
    distances, goal = SiteDistances(roadmap), (6.0, 0.0, 0.0)
    ways = [distances.between((1.0 + step / 10, 0.0, 0.0), goal) for step in range(25)]
    distances.trim(tasks=1)
    assert distances._links.cache_info().currsize == 26
    distances.trim(tasks=0)
    assert distances._links.cache_info().currsize == distances._distances.cache_info().currsize == 0
    assert distances.between((1.0, 0.0, 0.0), goal) == ways[0]


@pytest.mark.slow
def test_a_driving_robot_trims_its_caches_without_any_request(roadmap, monkeypatch):
    monkeypatch.setattr(site_distances, 'TRIM_ABOVE', 5)
    monkeypatch.setattr(site_distances, 'TRIM_PER_TASK', 0)
    workers, sizes = fleet(roadmap), []
    links = workers.swarm.world.runtime('r1').features.loaded(TaskFeature)._distances._links
    for step in range(12):
        workers.says['r1'] = [WorkerUpdate(Worker('r1', 1.0 + step / 4, 0.0))]
        assert workers.add(f't{step}', 2, x=2.0 + step / 8) == 'DONE'
        sizes.append(links.cache_info().currsize)
    assert 0 < max(sizes) < 10
