"""Every question ends, and has at most one task at a time."""

from collections import Counter
import math
from random import Random

import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.seeds import rest_in_soak
from swarm_testing.simulations.search import Searchers, scripted

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.features.fleet.search.protocol.operations import GiveAnswer
from swarm_consensus.features.fleet.search.protocol.rows import QuestionPhase
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, TaskResponse
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask


def watching(folder, scores, robots=1, more='', seed=1, places=((4, 4),)):
    """Return a room in which only robot_1 faces an object, once that has a question."""
    searchers = Searchers(folder, None, robots, f'second_look: true, {more}', seed, 8.0, ())
    for robot, pose in zip(searchers.swarm.robots, ((2, 4, 0), (7, 7, 0), (7, 1, 0)), strict=False):
        searchers.place(robot, *pose)
    searchers.detector = scripted(*((*each, scores) for each in places))
    searchers.until(lambda: searchers.table().questions, 15)
    return searchers


def settled(searchers):
    searchers.until(lambda: all(each.phase for each in searchers.table().questions.values()))
    (question,) = searchers.listing().questions
    return question


def mapped(searchers, robot='robot_1'):
    searchers.swarm.run(8)
    return [(x.label, x.confidence > 0.9) for x in searchers.scouts[robot].sharing.sightings()]


def from_the_start(score, elsewhere):
    return lambda eye: {'crate': score} if math.dist(eye[:2], (2, 4)) < 0.5 else elsewhere


@pytest.mark.slow
def test_another_robot_decides_a_weak_track_from_a_new_angle(tmp_path):
    searchers = watching(tmp_path, from_the_start(0.35, {'crate': 0.95}), 2)
    searchers.until(lambda: searchers.table().looks)
    (view,) = [each.viewpoint for each in searchers.table().looks.values()]
    towards = math.atan2(4 - view.place.y, 4 - view.place.x)
    assert view.robot == 'robot_2' and abs(towards) > math.pi / 4
    assert abs(math.remainder(view.place.heading - towards, math.tau)) < 0.15
    assert settled(searchers).phase is QuestionPhase.DECIDED
    assert mapped(searchers) == [('crate', True)]
    assert not searchers.state().tasks.live and not searchers.fleet.findings()


@pytest.mark.slow
def test_robot_with_another_model_looks_first(tmp_path):
    for other in ('robot_2', 'robot_3'):
        searchers = watching(tmp_path, lambda _: {'crate': 0.6}, 3)
        searchers.scouts[other]._model = 1
        searchers.until(lambda searchers=searchers: searchers.table().looks)
        assert [each.viewpoint.robot for each in searchers.table().looks.values()] == [other]


def test_subject_without_its_quorum_gets_a_second_robot(tmp_path):
    searchers = watching(tmp_path, lambda _: {'crate': 0.95}, 2, 'objects_subject: thing')
    assert settled(searchers).phase is QuestionPhase.DECIDED
    assert len(searchers.trackers['robot_2']) == 1


@pytest.mark.slow
def test_reflection_is_not_there_and_does_not_hide_a_later_object(tmp_path):
    searchers = watching(tmp_path, from_the_start(0.7, None), more='tracks_detected: 0.1')
    question = settled(searchers)
    assert (question.phase, question.looks) == (QuestionPhase.NOT_THERE, 2)
    assert not mapped(searchers)
    searchers.detector = scripted((4, 4, lambda _: {'crate': 0.95}))
    assert mapped(searchers) == [('crate', True)]


@pytest.mark.slow
@produces('question-waiting')
def test_person_gets_the_images_and_can_correct_the_answer(tmp_path):
    searchers = watching(tmp_path, lambda _: {'crate': 0.4}, 2, 'second_look_views: 1')
    question = settled(searchers)
    assert question.phase is QuestionPhase.ASKING
    searchers.swarm.run(8)
    assert [each.code for each in searchers.fleet.findings()] == ['question-waiting']
    images = searchers.listing(question.name, images=True).images
    assert sorted(each.jpeg for each in images) == [b'robot_1', b'robot_2']
    assert not searchers.listing(question.name).images
    assert searchers.change(GiveAnswer(question.name, 'pallet', ' ')).status is Status.REFUSED
    for label, shown in (('pallet', [('pallet', True)]), ('', []), ('ball', [('ball', True)])):
        assert (
            searchers.change(GiveAnswer(question.name, label, 'operator')).status is Status.DECIDED
        )
        assert mapped(searchers, 'robot_2') == shown
        assert (settled(searchers).answer, settled(searchers).operator) == (label, 'operator')
    assert not searchers.fleet.findings() and not searchers.table().images


@pytest.mark.slow
def test_budget_bounds_the_looks_and_the_question_still_ends(tmp_path):
    more = 'second_look_budget: 1, second_look_timeout: 45'
    searchers = watching(tmp_path, lambda _: {'crate': 0.4}, more=more)
    assert settled(searchers).reason == 'second_look_budget is spent'
    assert len(searchers.state().tasks.records()) == 1


@pytest.mark.slow
def test_tasks_of_users_go_before_further_looks(tmp_path):
    searchers = watching(tmp_path, lambda _: {'crate': 0.4}, places=((4, 4), (5, 3)))
    searchers.until(lambda: searchers.state().tasks.tasks_of('robot_1'))
    for name, x in (('a', 1.0), ('b', 7.0)):
        searchers.ask(
            TaskRequest, TaskResponse, AddTask(Task(name, x, 7.0, worth=0.01)), '', SECOND
        )

    def done():
        return [each.name[0] for each in searchers.state().tasks.records() if each.done]

    searchers.until(lambda: len(done()) == 4)
    assert ''.join(done()) in ('labl', 'lbal')


@pytest.mark.slow
@pytest.mark.parametrize('seed', rest_in_soak(range(3)))
def test_each_question_has_one_task_through_failovers_and_splits(tmp_path, seed):
    more, places = 'snapshot_entries: 30, trailing_entries: 0', ((4, 4), (5, 3))
    searchers, random = (
        watching(tmp_path, lambda _: {'crate': 0.3}, 3, more, seed, places),
        Random(seed),
    )

    def check(now_ns, robot, output):
        if searchers.swarm.world.up(robot):
            tasks = Counter(name.split('/')[1] for name in searchers.state(robot).tasks.live)
            assert max(tasks.values(), default=0) <= 1

    searchers.swarm.listen(check)
    for _ in range(4):
        leader = searchers.simulation.run_until_led()
        if random.random() < 0.5:
            searchers.fleet.power_off(leader)
            searchers.swarm.run(random.uniform(1, 20))
            searchers.fleet.power_on(leader)
        else:
            searchers.simulation.radio.split([{leader}, set(searchers.swarm.robots) - {leader}])
            searchers.swarm.run(random.uniform(1, 20))
            searchers.simulation.radio.heal()
        searchers.swarm.run(random.uniform(3, 8))
    searchers.until(lambda: all(each.phase for each in searchers.table().questions.values()))
    searchers.swarm.run(5)
    assert [each.looks >= 2 for each in searchers.listing().questions] == [True, True]
    assert len({searchers.table(each).to_image() for each in searchers.swarm.robots}) == 1


def shown(searchers, robot):
    """Return the label of each object on a robot's map, and whether it is certain and committed."""
    searchers.swarm.run(6)
    sharing = searchers.scouts[robot].sharing
    decisions = map(sharing.labels.decided, sharing.map.objects().identities)
    return [
        (seen.label, seen.confidence > 0.9, bool(decision) and decision.level is Level.COMMITTED)
        for seen, decision in zip(sharing.sightings(), decisions, strict=True)
    ]


def test_answer_replaces_a_committed_label_and_outlasts_the_tracks(tmp_path):
    searchers = watching(tmp_path, lambda _: {'crate': 0.95}, 2, 'objects_subject: thing')
    question = settled(searchers)
    assert shown(searchers, 'robot_1') == [('crate', True, True)]
    searchers.change(GiveAnswer(question.name, 'pallet', 'operator'))
    for robot in searchers.swarm.robots:
        assert shown(searchers, robot) == [('pallet', True, True)]
    for robot in searchers.swarm.robots:
        searchers.fleet.power_off(robot)
    for robot in searchers.swarm.robots:
        searchers.fleet.power_on(robot)
    searchers.simulation.run_until_led()
    assert shown(searchers, 'robot_2') == [('pallet', True, True)]
    # A new map also gets the answer without a quorum.
    searchers.simulation.radio.split([{'robot_1'}, {'robot_2'}])
    searchers.swarm.run(6)
    searchers._boot('robot_1')
    assert shown(searchers, 'robot_1') == [('pallet', True, True)]


def test_answer_holds_for_a_new_weak_track_but_not_for_another_object(tmp_path):
    searchers = watching(tmp_path, lambda _: {'crate': 0.4})
    searchers.change(GiveAnswer('question_1', 'pallet', 'operator'))
    for scores, expected in (
        (None, []),
        ({'crate': 0.4}, [('pallet', True, True)]),
        (None, []),
        ({'ball': 0.95}, [('ball', True, False)]),
    ):
        searchers.detector = scripted((4, 4, lambda _, scores=scores: scores))
        searchers.swarm.run(4)
        assert shown(searchers, 'robot_1') == expected


def test_decided_object_that_one_viewpoint_misses_is_found_again(tmp_path):
    searchers = watching(tmp_path, from_the_start(0.6, {'crate': 0.95}))
    assert settled(searchers).phase is QuestionPhase.DECIDED
    searchers.swarm.run(3)
    searchers.place('robot_1', 2, 4)
    searchers.detector = scripted(
        (4, 4, lambda eye: {'crate': 0.95} if math.dist(eye[:2], (2, 4)) > 0.5 else None)
    )
    searchers.until(lambda: not searchers.scouts['robot_1'].sharing.sightings(), 30)
    searchers.swarm.run(25)
    assert mapped(searchers) == [('crate', True)]
    assert settled(searchers).phase is QuestionPhase.DECIDED


def test_scores_of_two_robots_decide_together(tmp_path):
    """Each robot sees too few sides to pool them, and the map alone stays below 0.9."""
    searchers = Searchers(tmp_path, None, 2, 'second_look: true', 1, 8.0, ())
    for scout in searchers.scouts.values():
        scout._plan = lambda state: ()

    def side_of(eye):
        return int(math.degrees(math.atan2(eye[1] - 4, eye[0] - 4)) % 360 // 60)

    def reflection(side):
        return lambda eye: {'ball': 0.5} if side_of(eye) in (side, side + 1) else None

    stains = [(4 + math.cos(x), 4 + math.sin(x), reflection(x % 5)) for x in range(6)]
    searchers.detector = scripted((4, 4, lambda _: {'crate': 0.5}), *stains)
    for side in range(3):
        for robot, degrees in (('robot_1', 15 + 60 * side), ('robot_2', 195 + 60 * side)):
            angle = math.radians(degrees)
            searchers.place(
                robot, 4 + 3 * math.cos(angle), 4 + 3 * math.sin(angle), angle + math.pi
            )
        searchers.swarm.run(7)
    for robot in searchers.swarm.robots:
        assert [label for label, is_certain in mapped(searchers, robot) if is_certain] == ['crate']
    decided = [x for x in searchers.listing().questions if x.phase is QuestionPhase.DECIDED]
    assert [each.about.label for each in decided] == ['crate']
