"""
The fast world with cameras: real runtimes, workers, trackers, maps and scouts in four rooms.

What the cameras really saw is computed from the true poses, without the code of the search.
"""

from dataclasses import replace
import math
from random import Random

import numpy as np
from PIL import Image

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.search import messages
from swarm_consensus.features.fleet.search.protocol.rows import SearchPhase
from swarm_consensus.features.fleet.search.protocol.table import SearchTable
from swarm_consensus.features.fleet.search.scouting.scout import Scout
from swarm_consensus.features.fleet.search.settings import SearchSettings
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.mapping.objects.map.absences import Visibility
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings
from swarm_consensus.features.mapping.objects.messages import ObjectPageNotification
from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView
from swarm_consensus.features.mapping.objects.perception.tracker import Tracker, TrackerSettings
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing
from swarm_consensus.features.mapping.objects.settings import ObjectSettings
from swarm_consensus.simulation.fleet.shift import fleet_of
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_testing.virtual_swarm import VirtualSwarm

RESOLUTION = 0.1
RADIUS = 0.2
DOOR_M = 2.0
STEP_S = 0.5
VIEW_RAD, RANGE_M, NEAR_M = 1.2, 5.0, 0.7
FILE = """
swarm: search
robots: {robots}
worker: nav2
site: {{map: map.yaml, robot_radius: 0.2, right_of_way: {right_of_way}}}
simulation: {{seed: {seed}}}
subjects:
  thing: {{labels: [crate, ball], level: committed, quorum: {robots}, evidence_age_max: 0}}
consensus: {{objects: true, tick: 0.1, heartbeat_ticks: 3, election_ticks: 15, belief_resend: 1,
  presence_period: 2.5, peer_timeout: 10, probe_period: 2.5, probe_timeout: 1, status_period: 5,
  tasks_renew_period: 4, tasks_duty: 15, tasks_compare_period: 5, {more}}}
"""


def four_rooms(side):
    """Return the walls as left, bottom, right and top."""
    ends = [0, *(side * at + door * DOOR_M / 2 for at in (0.25, 0.75) for door in (-1, 1)), side]
    across = [(a, side / 2 - 0.1, b, side / 2 + 0.1) for a, b in np.reshape(ends, (3, 2))]
    return np.array(across + [(y0, x0, y1, x1) for x0, y0, x1, y1 in across])


def inside(walls, points, margin=0.0):
    low, high = walls[:, :2] - margin, walls[:, 2:] + margin
    return ((points[:, None] > low) & (points[:, None] < high)).all(axis=2).any(axis=1)


def scripted(*things):
    """Return a detector of (x, y, scores), where `scores` takes the position of the camera."""

    def look(view, stamp_ns):
        shown = [each for each in things if view.contains(np.array([[*each[:2], 0.0]]))[0]]
        found = [((x, y, 0.0), said) for x, y, scores in shown if (said := scores(view.position))]
        places = np.array([place for place, _ in found]).reshape(-1, 3)
        covariances = np.repeat(0.05**2 * np.eye(3)[None], len(found), axis=0)
        return Detections(stamp_ns, places, covariances, [x for _, x in found], 0 * places, view)

    return look


class Pillar:
    """An obstacle of a robot's size that is neither on the floor plan nor detected."""

    radius_m = 0.2
    outline = None

    def __init__(self, x, y):
        self.at = x, y, 0.0


class Searchers:
    """
    The bodies, cameras and scouts of a virtual swarm.

    :param detector: takes a true view and a stamp, and returns `Detections`.
    :ivar blind: the robots whose cameras are dead.
    :ivar scanning: whether the robots have lidars.
    """

    def __init__(
        self, folder, detector=None, robots=3, more='', seed=1, side=12.0, walls=None,
        right_of_way=False,
    ):  # fmt: skip
        self.walls = four_rooms(side) if walls is None else np.reshape(walls, (-1, 4))
        cells = round(side / RESOLUTION)
        centres = (np.indices((cells, cells)).reshape(2, -1).T[:, ::-1] + 0.5) * RESOLUTION
        free = ~inside(self.walls, centres).reshape(cells, cells)
        Image.fromarray(free[::-1].astype(np.uint8) * 254).save(folder / 'map.png')
        (folder / 'map.yaml').write_text(
            f'{{image: map.png, resolution: {RESOLUTION}, origin: [0, 0, 0], negate: 0,'
            ' occupied_thresh: 0.65, free_thresh: 0.25}'
        )
        text = FILE.format(robots=robots, more=more, seed=seed, right_of_way=right_of_way)
        (folder / 'swarm.yaml').write_text(text)
        file = load_swarm(folder / 'swarm.yaml')
        self.swarm = VirtualSwarm.of_settings(
            settings_of(file), seed, slot_ns=SECOND // 10, record=False
        )
        self.simulation = self.swarm.simulation
        self.site = self.swarm.world.config('robot_1').of(SiteSettings).site
        self.fleet = fleet_of(self.simulation, file, self.site, Random(seed))
        self.detector, self.blind, self.scanning = detector or scripted(), set(), True
        self.scouts, self.trackers, self._boots = {}, {}, {}
        # The samples are off the centres of the search's cells.
        samples = centres + np.random.default_rng(seed).uniform(-0.05, 0.05, centres.shape)
        self._unseen = self._floor = samples[free.ravel()]
        self.swarm.listen(self._on_output)
        self.swarm.every(STEP_S, self._step)
        self.simulation.run_until_led()
        self.swarm.run(3.0)

    @property
    def true_share(self):
        """The share of the floor that a camera has seen since the last search began."""
        return 1.0 - len(self._unseen) / len(self._floor)

    @property
    def driven_m(self):
        return sum(each.body.driven_m for each in self.fleet.robots.values())

    def state(self, robot=''):
        return self.swarm.world.runtime(robot or self._running_leader()).state

    def table(self, robot=''):
        return self.state(robot).of(SearchTable)

    def place(self, robot, x, y, heading=0.0):
        self.fleet.robots[robot].body.at = x, y, heading

    def until(self, condition, seconds=300.0):
        self.swarm.run_until(condition, seconds, STEP_S)

    def ask(self, kind, response, *fields):
        key = self.swarm.request(self._running_leader(), kind, *fields)
        return self.swarm.wait_for(key, response, 300, STEP_S)

    def change(self, operation, request_id=''):
        if isinstance(operation, messages.SearchOrder):
            self._unseen = self._floor
        return self.ask(
            messages.SearchChangeRequest,
            messages.SearchChangeResponse,
            operation,
            request_id,
            5 * SECOND,
        )

    def listing(self, name='', images=False):
        return self.ask(messages.SearchListRequest, messages.SearchListResponse, name, images)

    def start(self, **order):
        answer = self.change(messages.SearchOrder(**order))
        assert answer.status.name == 'DECIDED', answer
        return answer.outcome.name

    def wait(self, name, seconds=900.0):
        self.until(lambda: self.table().search(name).phase is not SearchPhase.RUNNING, seconds)
        return self.listing(name).searches[0]

    def _running_leader(self):
        self.until(lambda: self.simulation.leader and self.swarm.world.up(self.simulation.leader))
        return self.simulation.leader

    def _on_output(self, now_ns, robot, output):
        if robot not in self.scouts:
            return
        if isinstance(output, messages.ScoutNotification):
            self.scouts[robot].deliver(output)
        elif isinstance(output, ObjectPageNotification):
            self.scouts[robot].sharing.receive(output, now_ns)
        elif isinstance(output, DecisionMade):
            self.scouts[robot].sharing.labels.hear(output.decision.subject, output.decision)

    def _boot(self, robot):
        config = self.swarm.world.config(robot)
        objects = config.of(ObjectSettings)
        sharing = MapSharing(
            MapSettings(robot, self.swarm.robots, sight=Visibility(objects.tracks_detected)),
            policy=Policies(config.policies).find(objects.objects_subject),
        )
        settings = TrackerSettings(detection_probability=objects.tracks_detected)
        self.trackers[robot], self._boots[robot] = Tracker(settings), self.swarm.world.boots(robot)
        self.scouts[robot] = Scout(
            robot, config.of(SearchSettings), self.site, sharing, crop=lambda _: robot.encode()
        )

    def _step(self):
        now_ns = self.swarm.world.now_ns
        for robot in filter(self.swarm.world.up, self.swarm.robots):
            if self._boots.get(robot) != self.swarm.world.boots(robot):
                self._boot(robot)
            scout = self.scouts[robot]
            inputs = [] if robot in self.blind or not now_ns else self._look(robot, now_ns)
            for each in inputs + scout.sharing.step(now_ns, now_ns / SECOND) + scout.step(now_ns):
                self.swarm.world.put_in_slot(robot, each)

    def _look(self, robot, now_ns):
        body, scout = self.fleet.robots[robot].body, self.scouts[robot]
        others = np.array([x.at[:2] for x in self.fleet.floor.near(body, RANGE_M)]).reshape(-1, 2)
        cos, sin = math.cos(body.at[2]), math.sin(body.at[2])
        true = FieldOfView(
            np.array([*body.at[:2], 0.0]), np.array([[cos, -sin, 0], [sin, cos, 0], [0, 0, 1]]),
            VIEW_RAD, VIEW_RAD, RANGE_M, NEAR_M, lambda eye, at: self._hidden(eye, at, others),
        )  # fmt: skip
        self._unseen = self._unseen[~true.contains(np.pad(self._unseen, ((0, 0), (0, 1))))]
        error = np.subtract(body.estimate, body.at)
        view = replace(true, position=true.position + error, walls=self.site.floor.hides)
        seen = self.detector(true, now_ns)
        covariances = seen.covariances + 0.05**2 * np.eye(3)
        seen = replace(seen, positions=seen.positions + error, covariances=covariances, view=view)
        self.trackers[robot].update(seen, now_ns)
        scout.sharing.pose = (*body.estimate[:2], 0.0, 0.0)
        inputs = scout.sharing.share(self.trackers[robot].tracks(now_ns, 0.8), now_ns, now_ns, view)
        around = np.linspace(0.0, math.tau, 24)
        scan = others[:, None] + error[:2] + RADIUS * np.array([np.cos(around), np.sin(around)]).T
        scout.see(view, body.estimate, lambda: scan.reshape(-1, 2) if self.scanning else None)
        return inputs

    def _hidden(self, eye, points, discs):
        ways = (points - eye)[:, None] + 1e-12
        a, b = (self.walls[:, :2] - eye) / ways, (self.walls[:, 2:] - eye) / ways
        enter, leave = np.minimum(a, b).max(axis=2), np.maximum(a, b).min(axis=2)
        along = (((discs - eye) * ways).sum(axis=2) / (ways**2).sum(axis=2)).clip(0.0, 1.0)
        beside = np.linalg.norm(eye + along[..., None] * ways - discs, axis=2)
        return (enter.clip(min=0) < leave.clip(max=1)).any(axis=1) | (beside < RADIUS).any(axis=1)
