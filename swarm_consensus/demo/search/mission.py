"""
The search: an arena, a swarm in this process, and the users' nodes of its robots, on one clock.

Where robots are says who hears whom, and what they decide says where they go. One seed is one run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
import math
from random import Random
import time

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.composition.swarm_file import parse_swarm
from swarm_consensus.decision.policy import Policies
from swarm_consensus.demo.search.eyes import Eyes, load_detector
from swarm_consensus.demo.search.movers import Movers
from swarm_consensus.demo.search.robot import DETECTED, SearchRobot
from swarm_consensus.nodes.object_messages import object_name
from swarm_consensus.nodes.robot_settings import settings_of
from swarm_consensus.perception.assignment import assign
from swarm_consensus.perception.detections import Detections
from swarm_consensus.perception.tracker import Tracker, TrackerSettings, Tracks
from swarm_consensus.protocols.values import value
from swarm_consensus.runtime.config import SECOND
from swarm_consensus.runtime.events import Output
from swarm_consensus.runtime.subject_events import DecisionMade
from swarm_consensus.sim.pilot import Map
from swarm_consensus.simulation.embedded.arena import LABELS, Arena, draw
from swarm_consensus.simulation.embedded.physics import Physics
from swarm_consensus.simulation.embedded.radio import ShadowedRadio
from swarm_consensus.simulation.in_process import InProcessSwarm

STEP_S = 0.1
VIEWPOINTS_APART_M = 2.6
# Swarms that are to be cut are so from here to there, in s of virtual time.
SPLIT_FROM_S, SPLIT_TO_S = 20.0, 60.0
# What was found is what stands, or stood earlier, so near to where the swarm says.
FOUND_M = 0.7
# So long nothing is to happen any more before the search is over.
QUIET_S = 5.0
PICTURE = (320, 240)
SUBJECT = 'object'
FILE = f"""
swarm: search
robots: {{robots}}
consensus:
  name_probe: 0.2
  tasks_discount: 0.98
  tasks_rebid_period: 10.0
  objects: true
  memory: {{memory}}
subjects:
  {SUBJECT}:
    labels: [{', '.join(LABELS)}]
    level: committed
    # One robot that is sure is enough; else others are to look, too.
    quorum: 1
    confidence: 0.95
    settle: 3.0
    deadline: 40.0
    evidence_age_max: 0
"""


@value
class Options:
    """
    What is run.

    :param moving: how many of the objects are taken elsewhere now and then.
    :param split: whether the swarm is cut in two between SPLIT_FROM_S and SPLIT_TO_S.
    :param limit_s: the search ends then at the latest, in virtual time.
    :param memory: whether the robots take questions to their memories, which the caller serves.
    """

    robots: int = 5
    objects: int = 8
    moving: int = 0
    seed: int = 1
    loss: float = 0.0
    split: bool = False
    limit_s: float = 240.0
    memory: bool = False


@value
class Found:
    """
    An object of the map that all robots have.

    :param truth: what stands there; '' where nothing does.
    :param choice: what the swarm decided; '': nothing.
    """

    name: str
    x_m: float
    y_m: float
    truth: str
    choice: str
    confidence: float
    voters: tuple[str, ...]


@value
class Score:
    """How many things somebody has found, and how many of them named rightly."""

    found: int
    right: int


@value
class Outcome:
    """
    How a search went.

    :param things: what the swarm found, in the order of the ids.
    :param central: what a centre found that had all that all robots saw.
    :param alone: what each robot found by itself.
    :param agreeing: how many robots have these objects on their map, with the same ids.
    :param done: tasks that were carried out, by robot.
    :param reach: mean share of the pairs of robots that heard each other.
    :param parts_max: most parts in which the swarm was at a time.
    :param contradictions: subjects on which robots told different answers of one revision.
    :param trails: where robots were, a place each second.
    :param top: the arena from above at the end, RGB.
    :param links: who heard whom then.
    """

    options: Options
    arena: Arena
    things: tuple[Found, ...]
    central: Score
    alone: dict[str, Score]
    agreeing: int
    done: dict[str, int]
    seconds: float
    real_s: float
    complete: bool
    reach: float
    parts_max: int
    contradictions: tuple[str, ...]
    trails: dict[str, list[tuple[float, float]]]
    top: NDArray[np.uint8]
    links: tuple[tuple[str, str], ...]

    @property
    def swarm(self) -> Score:
        """Return what the swarm found together, and decided."""
        there = [each for each in self.things if each.truth]
        return Score(len(there), sum(each.choice == each.truth for each in there))


class Search:
    """
    One search; a context manager, for the graphics.

    :param say: told what happens, for people.
    :raises ImportError: MuJoCo is not installed.
    :raises FileNotFoundError: the model is not there.
    :raises ValueError: options that cannot be.
    """

    def __init__(self, options: Options, say: Callable[[str], None] = lambda _: None) -> None:
        self._options = options
        self._say = say
        names = tuple(f'robot_{number + 1}' for number in range(options.robots))
        self._arena = draw(options.seed, names, options.objects, moving=options.moving)
        text = FILE.format(robots=options.robots, memory=str(options.memory).lower())
        settings = settings_of(parse_swarm(text, 'search.yaml'))
        policy = Policies(settings[0].config.policies).find(SUBJECT)
        assert policy is not None
        self._radio = ShadowedRadio(self._arena)
        self.swarm = InProcessSwarm(
            settings, options.seed, loss=options.loss, reach=self._radio.reach
        )
        detector = load_detector()
        self._physics = Physics(self._arena, PICTURE)
        self._centre = Tracker(TrackerSettings(detection_probability=DETECTED))
        self._map = Map(self._arena)
        random = Random(f'{options.seed}/cameras')
        self.robots = {
            name: SearchRobot(
                name,
                names,
                self._map,
                Eyes(detector, self._physics, np.random.default_rng(random.getrandbits(63))),
                policy,
                self._map.meeting_place(number, len(names)),
                lambda item, name=name: self.swarm.put(name, item),  # type: ignore[misc]
                self._tell_centre,
            )
            for number, name in enumerate(names)
        }
        self._movers = Movers(self._physics, self._map, Random(f'{options.seed}/movers'))
        # Where each thing was, a place each second.
        self._stood: list[list[tuple[float, float]]] = [[] for _ in self._arena.things]
        self._decided: dict[str, DecisionMade] = {}
        self._choices: dict[tuple[str, int], str] = {}
        self._contradictions: set[str] = set()
        self._reach: list[float] = []
        self._parts_max = 1
        self._told: list[tuple[str, Output]] = []
        self.swarm.listen(self._hear)

    def __enter__(self) -> Search:
        return self

    def __exit__(self, *_: object) -> None:
        self._physics.close()

    def run(self, watch: Callable[[Physics, float], object] = lambda *_: None) -> Outcome:
        """
        Search until all that was found is inspected and decided, or the time is over.

        :param watch: called after each step with the world and the time, s.
        :raises TimeoutError: the robots find no leader at all.
        """
        began_s = time.perf_counter()
        self._move()
        leader = self.swarm.run_until_led()
        self._say(f'{self.swarm.now_s:6.1f} s  {leader} leads')
        offset_s = self.swarm.now_s
        self._share_out(leader)
        quiet_s, complete, step = 0.0, False, 0
        while not complete and step * STEP_S < self._options.limit_s:
            step += 1
            now_s = step * STEP_S
            self._movers.step(STEP_S, now_s)
            self._physics.run(STEP_S)
            self._move()
            self._cut(now_s)
            self.swarm.run(offset_s + now_s - self.swarm.now_s)
            told, self._told = self._told, []
            for name, output in told:
                self.robots[name].hear(output, now_s)
            for robot in self.robots.values():
                robot.act(self._physics, now_s)
            watch(self._physics, now_s)
            if step % 10 == 0:
                for number, places in enumerate(self._stood):
                    places.append(self._physics.thing(number))
                quiet_s = quiet_s + 1.0 if self._is_quiet() else 0.0
                complete = quiet_s >= QUIET_S
        return self._outcome(step * STEP_S, time.perf_counter() - began_s, complete)

    # -- the world --------------------------------------------------------------------------------

    def _places(self) -> dict[str, tuple[float, float]]:
        return {name: self._physics.pose(name)[:2] for name in self.robots}

    def _move(self) -> None:
        """Let the radio know where robots are."""
        self._radio.move(self._places())
        count = len(self.robots)
        if count > 1:
            self._reach.append(len(self._radio.links) / (count * (count - 1)))
        self._parts_max = max(self._parts_max, len(self._parts()))

    def _parts(self) -> list[set[str]]:
        parts: list[set[str]] = []
        for name in self.robots:
            near = {other for one, other in self._radio.links if one == name} | {name}
            joined = [part for part in parts if part & near]
            parts = [part for part in parts if not part & near] + [near.union(*joined)]
        return parts

    def _tell_centre(self, seen: Detections) -> None:
        self._centre.update(seen, seen.stamp_ns)

    def _cut(self, now_s: float) -> None:
        if not self._options.split:
            return
        names = tuple(self.robots)
        if abs(now_s - SPLIT_FROM_S) < STEP_S / 2:
            half = len(names) // 2
            self.swarm.radio.split([names[:half], names[half:]])
            self._say(f'{now_s:6.1f} s  the swarm is cut: {", ".join(names[:half])} are apart')
        elif abs(now_s - SPLIT_TO_S) < STEP_S / 2:
            self.swarm.radio.heal()
            self._say(f'{now_s:6.1f} s  the swarm is whole again')

    def _share_out(self, leader: str) -> None:
        places = self._map.viewpoints(VIEWPOINTS_APART_M)
        self.robots[leader].add_searches(places)
        self._say(f'{self.swarm.now_s:6.1f} s  {len(places)} places are to be looked at')

    # -- the swarm --------------------------------------------------------------------------------

    def _hear(self, _now_ns: int, name: str, output: Output) -> None:
        # Acted on between steps: robots are not to be given inputs within one.
        self._told.append((name, output))
        if not isinstance(output, DecisionMade) or not output.decision.status.answered:
            return
        decision = output.decision
        choice = self._choices.setdefault((decision.subject, decision.revision), decision.choice)
        if choice != decision.choice:
            self._contradictions.add(decision.subject)
        before = self._decided.get(decision.subject)
        if before is None or before.decision.revision < decision.revision:
            self._decided[decision.subject] = output
            if before is None or before.decision.choice != decision.choice:
                self._say(
                    f'{self.swarm.now_s:6.1f} s  {decision.subject} is a {decision.choice} '
                    f'({decision.confidence:.2f}, {len(decision.voters)} robots)'
                )

    def _is_quiet(self) -> bool:
        """Return whether all that any robot knows of is done, and decided."""
        for robot in self.robots.values():
            if not robot.records or any(not r.status.ended for r in robot.records.values()):
                return False
            if robot.uninspected():
                return False
            if any(robot.labels.decided(each) is None for _, each in robot.known()):
                return False
        return True

    # -- how it went ------------------------------------------------------------------------------

    def _outcome(self, seconds: float, real_s: float, complete: bool) -> Outcome:
        # Robots differ by what they have not heard yet: the fullest log and map count.
        fullest = max(self.robots.values(), key=lambda each: len(each.records))
        maps = {
            name: [object_name(each.id) for _, each in robot.known()]
            for name, robot in self.robots.items()
        }
        best = max(maps, key=lambda name: len(maps[name]))
        now_ns = round(seconds * SECOND)
        done = {
            name: sum(
                any(who == name for who in record.done) for record in fullest.records.values()
            )
            for name in self.robots
        }
        return Outcome(
            options=self._options,
            arena=self._arena,
            things=tuple(self._things(self.robots[best])),
            central=self._score(self._centre.tracks(now_ns, 0.5)),
            alone={
                name: self._score(robot.tracker.tracks(now_ns, 0.5))
                for name, robot in self.robots.items()
            },
            agreeing=sum(names == maps[best] for names in maps.values()),
            done=done,
            seconds=seconds,
            real_s=real_s,
            complete=complete,
            reach=float(np.mean(self._reach)) if self._reach else 1.0,
            parts_max=self._parts_max,
            contradictions=tuple(sorted(self._contradictions)),
            trails={name: robot.trail for name, robot in self.robots.items()},
            top=self._physics.look_down(),
            links=tuple(sorted(self._radio.links)),
        )

    def _things(self, robot: SearchRobot) -> Iterable[Found]:
        """Return what is on the map of a robot."""
        objects = robot.objects.objects()
        if objects is None:
            return
        known = robot.known()
        truths = self._truths([objects.positions[place, :2].tolist() for place, _ in known])
        for (place, identity), truth in zip(known, truths, strict=True):
            x_m, y_m, _ = objects.positions[place].tolist()
            made = robot.labels.decided(identity)
            name = object_name(identity.id)
            if made is None:
                yield Found(name, x_m, y_m, truth, '', 0.0, ())
            else:
                yield Found(name, x_m, y_m, truth, made.choice, made.confidence, made.voters)

    def _truths(self, places: Iterable[list[float]]) -> list[str]:
        """Return what each place is that of; '' where that is nothing, or has a better one."""
        places = list(places)
        pairs = [
            (row, number, FOUND_M - min(math.dist(place, there) for there in stood))
            for row, place in enumerate(places)
            for number, stood in enumerate(self._stood)
            if stood
        ]
        truths = [''] * len(places)
        for pair in assign(pairs):
            row, number, _ = pairs[pair]
            truths[row] = self._arena.things[number].label
        return truths

    def _score(self, tracks: Tracks) -> Score:
        """Return how good somebody's own tracks are."""
        if not len(tracks.numbers):
            return Score(0, 0)
        truths = self._truths(tracks.states[:, :2].tolist())
        named = [tracks.labels[best] for best in tracks.log_beliefs.argmax(axis=1).tolist()]
        right = sum(truth == name for truth, name in zip(truths, named, strict=True))
        return Score(sum(map(bool, truths)), right)
