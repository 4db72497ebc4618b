"""
The search simulation: an arena, an in-process swarm and user nodes on one clock.

The robots' positions determine radio connectivity, and their decisions determine where they drive.
Each seed gives a reproducible run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
import math
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
import time

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.confidence import format_confidence
from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.decide.values.types import Decision
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.examples.demo.search.eyes import Eyes, load_detector
from swarm_consensus.examples.demo.search.movers import Movers
from swarm_consensus.examples.demo.search.robot import DETECTED, SearchRobot
from swarm_consensus.features.fleet.search.listing import QuestionState, SearchState
from swarm_consensus.features.fleet.search.messages import (
    SearchChangeRequest,
    SearchListRequest,
    SearchListResponse,
    SearchOrder,
)
from swarm_consensus.features.fleet.search.protocol.rows import QuestionPhase, SearchPhase
from swarm_consensus.features.fleet.tasks.messages import TaskChanged
from swarm_consensus.features.mapping.objects.perception.assignment import assign
from swarm_consensus.features.mapping.objects.perception.detections import Detections
from swarm_consensus.features.mapping.objects.perception.tracker import (
    Tracker,
    TrackerSettings,
    Tracks,
)
from swarm_consensus.features.mapping.objects.runtime.labels import object_name
from swarm_consensus.simulation.embedded.arena import LABELS, Arena, draw
from swarm_consensus.simulation.embedded.physics import Physics
from swarm_consensus.simulation.embedded.radio import ShadowedRadio
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.node.pilot import Map
from swarm_consensus.simulation.node.search_site import with_search
from swarm_consensus.simulation.robot_settings import settings_of

STEP_S = 0.1
# The state of the search is polled, and the objects' positions are sampled, at this interval.
POLL_S = 1.0
POLL_STEPS = round(POLL_S / STEP_S)
# Start and end of the optional network partition, in seconds of virtual time.
SPLIT_FROM_S = 20.0
SPLIT_TO_S = 60.0
# A tracker that the swarm is compared with has found a track from this existence probability.
TRACK_EXISTENCE_MIN = 0.5
# An object counts as found if it is or was within this distance of the reported position.
FOUND_M = 0.7
# After the search, the maps get this long to converge.
QUIET_S = 3.0
# The width and height of the camera images.
IMAGE_SIZE_PX = (320, 240)
SUBJECT = 'object'
# The tasks of second looks. Many are cancelled on the way, as soon as their object is certain.
SECOND_LOOK = 'look/question_'
FILE = f"""
swarm: search
robots: {{robots}}
consensus:
  name_probe: 0.2
  objects: true
  memory: {{memory}}
subjects:
  {SUBJECT}:
    labels: [{', '.join(LABELS)}]
    level: committed
    # One robot that is sure is enough; else others are to look, too.
    quorum: 1
    revise: never
    settle: 3.0
    deadline: 40.0
    evidence_age_max: 0
"""


@value
class SearchOptions:
    """
    Options of a search run.

    :param moving: number of objects that occasionally move.
    :param split: whether the swarm is partitioned between SPLIT_FROM_S and SPLIT_TO_S.
    :param limit_s: time limit of the search, in virtual time.
    :param memory: whether the robots accept recall queries, which the caller serves.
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
class FoundObject:
    """
    An object on the robots' shared map.

    :param truth: true label at this position; '' if there is no object.
    :param choice: label that the swarm decided; '' if undecided.
    """

    name: str
    x_m: float
    y_m: float
    truth: str
    choice: str
    confidence: float
    voters: tuple[str, ...]


@value
class SearchScore:
    """Number of objects found, and number of those labelled correctly."""

    found: int
    right: int


@value
class SearchOutcome:
    """
    Result of a search.

    :param things: objects that the swarm found, sorted by ID.
    :param central: score of a central tracker that received all detections.
    :param alone: score of each robot on its own.
    :param agreeing: number of robots whose map has these objects with the same IDs.
    :param done: number of completed looks, by robot.
    :param share: the part of the floor that the search reports as seen.
    :param reach: mean fraction of robot pairs within radio range.
    :param parts_max: maximum number of simultaneous network partitions.
    :param contradictions: subjects for which robots reported different answers at the same
        revision.
    :param trails: position of each robot, sampled every second.
    :param top: final top-down RGB image of the arena.
    :param links: radio links at the end of the search.
    """

    options: SearchOptions
    arena: Arena
    things: tuple[FoundObject, ...]
    central: SearchScore
    alone: dict[str, SearchScore]
    agreeing: int
    done: dict[str, int]
    share: float
    questions: tuple[QuestionState, ...]
    second_looks: int
    seconds: float
    real_s: float
    complete: bool
    reach: float
    parts_max: int
    contradictions: tuple[str, ...]
    trails: dict[str, list[Point]]
    top: NDArray[np.uint8]
    links: tuple[tuple[str, str], ...]

    @property
    def swarm(self) -> SearchScore:
        """Return the score of the swarm's decisions."""
        there = [each for each in self.things if each.truth]
        return SearchScore(len(there), sum(each.choice == each.truth for each in there))


class _Connectivity:
    """
    The radio links between the robots, and their statistics over a run.

    :ivar parts_max: maximum number of simultaneous network partitions.
    """

    def __init__(self, arena: Arena) -> None:
        self.radio = ShadowedRadio(arena)
        self.parts_max = 1
        # The share of the robot pairs that were in range, at each step.
        self._reach: list[float] = []

    @property
    def mean_reach(self) -> float:
        """The mean share of the robot pairs that were in range."""
        return float(np.mean(self._reach)) if self._reach else 1.0

    def move(self, places: dict[str, Point]) -> None:
        """Update the links with the positions of all robots."""
        self.radio.move(places)
        count = len(places)
        if count > 1:
            self._reach.append(len(self.radio.links) / (count * (count - 1)))
        self.parts_max = max(self.parts_max, self._count_parts(places))

    def _count_parts(self, robots: Iterable[str]) -> int:
        """Return the number of connected groups of robots."""
        parts: list[set[str]] = []
        for name in robots:
            near = {other for one, other in self.radio.links if one == name} | {name}
            joined = [part for part in parts if part & near]
            parts = [part for part in parts if not part & near] + [near.union(*joined)]
        return len(parts)


class _Decisions:
    """
    The decisions that the robots have reported.

    :ivar contradictions: subjects for which robots reported different answers at one revision.
    """

    def __init__(self) -> None:
        self.contradictions: set[str] = set()
        self._newest: dict[str, Decision] = {}
        # The first choice that was reported, by subject and revision.
        self._choices: dict[tuple[str, int], str] = {}

    def add(self, decision: Decision) -> bool:
        """Record an answered decision, and return whether it gives its subject a new choice."""
        subject = decision.subject
        first_choice = self._choices.setdefault((subject, decision.revision), decision.choice)
        if first_choice != decision.choice:
            self.contradictions.add(subject)
        before = self._newest.get(subject)
        if before is not None and before.revision >= decision.revision:
            return False
        self._newest[subject] = decision
        return before is None or before.choice != decision.choice


class Search:
    """
    One search run; a context manager that releases the renderer.

    :param say: callback for human-readable progress messages.
    :raises ImportError: MuJoCo is not installed.
    :raises FileNotFoundError: the model file is missing.
    :raises ValueError: the options are invalid.
    """

    def __init__(self, options: SearchOptions, say: Callable[[str], None] = lambda _: None) -> None:
        self._options = options
        self._say = say
        names = tuple(f'robot_{number + 1}' for number in range(options.robots))
        self.arena = draw(options.seed, names, options.objects, moving=options.moving)
        text = FILE.format(robots=options.robots, memory=str(options.memory).lower())
        with TemporaryDirectory() as directory:
            swarm = with_search(parse_swarm(text, 'search.yaml'), self.arena, Path(directory))
            settings = settings_of(swarm)
        policy = Policies(settings[0].config.policies).find(SUBJECT)
        assert policy is not None
        self._connectivity = _Connectivity(self.arena)
        self.swarm = InProcessSwarm(
            settings, options.seed, loss=options.loss, reach=self._connectivity.radio.reach
        )
        detector = load_detector()
        self.physics = Physics(self.arena, IMAGE_SIZE_PX)
        self._central_tracker = Tracker(TrackerSettings(detection_probability=DETECTED))
        ways = Map(self.arena)
        random = Random(f'{options.seed}/cameras')
        self.robots = {
            name: SearchRobot(
                config=settings[number].config,
                robots=names,
                ways=ways,
                eyes=Eyes(detector, self.physics, np.random.default_rng(random.getrandbits(63))),
                policy=policy,
                home=ways.meeting_place(number, len(names)),
                put=partial(self.swarm.put, name),
                on_detections=self._track_centrally,
            )
            for number, name in enumerate(names)
        }
        self._movers = Movers(self.physics, ways, Random(f'{options.seed}/movers'))
        # The positions of each object, sampled at every poll.
        self._object_trails: list[list[Point]] = [[] for _ in self.arena.things]
        self._decisions = _Decisions()
        # The search and the questions as of the last poll; None until the search has started.
        self._search: SearchState | None = None
        self._questions: tuple[QuestionState, ...] = ()
        # The names of the tasks of all second looks.
        self._second_looks: set[str] = set()
        # The outputs of the runtimes that the robots have not handled yet, with the robot's name.
        self._outputs: list[tuple[str, Output]] = []
        self.swarm.listen(self._on_output)

    def __enter__(self) -> Search:
        return self

    def __exit__(self, *_: object) -> None:
        self.physics.close()

    def run(self, watch: Callable[[Physics, float], object] = lambda *_: None) -> SearchOutcome:
        """
        Search until no viewpoint and no open question is left, or time runs out.

        :param watch: called after each step with the world and the time in seconds.
        :raises TimeoutError: the robots never elect a leader.
        """
        began_s = time.perf_counter()
        self._update_links()
        leader = self.swarm.run_until_led()
        self._say(f'{self.swarm.now_s:6.1f} s  {leader} leads')
        offset_s = self.swarm.now_s
        quiet_s = 0.0
        step = 0
        while quiet_s < QUIET_S and step * STEP_S < self._options.limit_s:
            step += 1
            now_s = step * STEP_S
            self._movers.step(STEP_S, now_s)
            self.physics.run(STEP_S)
            self._update_links()
            self._split_or_heal(now_s)
            self.swarm.run(offset_s + now_s - self.swarm.now_s)
            self._step_robots(now_s)
            watch(self.physics, now_s)
            if step % POLL_STEPS == 0:
                for number, trail in enumerate(self._object_trails):
                    trail.append(self.physics.thing(number))
                self._poll()
                quiet_s = quiet_s + POLL_S if self._is_quiet() else 0.0
        real_s = time.perf_counter() - began_s
        return self._outcome(step * STEP_S, real_s, complete=quiet_s >= QUIET_S)

    # -- the world --------------------------------------------------------------------------------

    def _step_robots(self, now_s: float) -> None:
        outputs = self._outputs
        self._outputs = []
        for name, output in outputs:
            self.robots[name].handle(output, now_s)
        for robot in self.robots.values():
            robot.act(self.physics, now_s)

    def _update_links(self) -> None:
        self._connectivity.move({name: self.physics.pose(name)[:2] for name in self.robots})

    def _track_centrally(self, detections: Detections) -> None:
        self._central_tracker.update(detections, detections.stamp_ns)

    def _split_or_heal(self, now_s: float) -> None:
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

    # -- the swarm --------------------------------------------------------------------------------

    def _poll(self) -> None:
        """Ask the leader for the state of the search, and start the search until it exists."""
        if leader := self.swarm.leader:
            key = self.swarm.world.now_ns
            if self._search is None:
                order = SearchOrder(name='rooms', limit_s=max(self._options.limit_s, 1.0))
                self.swarm.put(leader, SearchChangeRequest(key, order, '', SECOND))
            self.swarm.put(leader, SearchListRequest(key))

    def _on_output(self, _now_ns: int, name: str, output: Output) -> None:
        # The robots handle outputs later, because a runtime must not receive inputs during a step.
        self._outputs.append((name, output))
        if isinstance(output, SearchListResponse) and output.searches:
            self._search = output.searches[0]
            self._questions = output.questions
        if isinstance(output, TaskChanged) and output.record.name.startswith(SECOND_LOOK):
            self._second_looks.add(output.record.name)
        if not isinstance(output, DecisionMade) or not output.decision.status.answered:
            return
        decision = output.decision
        if self._decisions.add(decision):
            self._say(
                f'{self.swarm.now_s:6.1f} s  {decision.subject} is a {decision.choice} '
                f'({format_confidence(decision.confidence)}, {len(decision.voters)} robots)'
            )

    def _is_quiet(self) -> bool:
        """Return whether the search has finished, and no question needs another look."""
        finished = self._search is not None and self._search.phase is SearchPhase.FINISHED
        return finished and all(x.phase is not QuestionPhase.OPEN for x in self._questions)

    # -- results -----------------------------------------------------------------------------------

    def _outcome(self, seconds: float, real_s: float, complete: bool) -> SearchOutcome:
        # Some robots may lag behind, so use the most complete map.
        maps = {
            name: [object_name(each.id) for each in robot.known().values()]
            for name, robot in self.robots.items()
        }
        best = max(maps, key=lambda name: len(maps[name]))
        now_ns = round(seconds * SECOND)
        return SearchOutcome(
            options=self._options,
            arena=self.arena,
            things=tuple(self._things(self.robots[best])),
            central=self._score(self._central_tracker.tracks(now_ns, TRACK_EXISTENCE_MIN)),
            alone={
                name: self._score(robot.tracker.tracks(now_ns, TRACK_EXISTENCE_MIN))
                for name, robot in self.robots.items()
            },
            agreeing=sum(names == maps[best] for names in maps.values()),
            done={name: robot.looks for name, robot in self.robots.items()},
            share=self._search.share if self._search else 0.0,
            questions=self._questions,
            second_looks=len(self._second_looks),
            seconds=seconds,
            real_s=real_s,
            complete=complete,
            reach=self._connectivity.mean_reach,
            parts_max=self._connectivity.parts_max,
            contradictions=tuple(sorted(self._decisions.contradictions)),
            trails={name: robot.trail for name, robot in self.robots.items()},
            top=self.physics.look_down(),
            links=tuple(sorted(self._connectivity.radio.links)),
        )

    def _things(self, robot: SearchRobot) -> Iterable[FoundObject]:
        """Yield the objects on a robot's map."""
        objects = robot.sharing.map.objects()
        if objects is None:
            return
        known = robot.known()
        truths = self._truths([objects.positions[index, :2].tolist() for index in known])
        for (index, identity), truth in zip(known.items(), truths, strict=True):
            x_m, y_m, _ = objects.positions[index].tolist()
            decision = robot.sharing.labels.decided(identity)
            yield FoundObject(
                name=object_name(identity.id),
                x_m=x_m,
                y_m=y_m,
                truth=truth,
                choice='' if decision is None else decision.choice,
                confidence=0.0 if decision is None else decision.confidence,
                voters=() if decision is None else decision.voters,
            )

    def _truths(self, places: list[list[float]]) -> list[str]:
        """Return the true label at each position; '' if no object is matched to it."""
        # `assign` takes a position, an object, and the gain of matching the two.
        pairs = [
            (row, number, FOUND_M - min(math.dist(place, there) for there in trail))
            for row, place in enumerate(places)
            for number, trail in enumerate(self._object_trails)
            if trail
        ]
        truths = [''] * len(places)
        for pair in assign(pairs):
            row, number, _ = pairs[pair]
            truths[row] = self.arena.things[number].label
        return truths

    def _score(self, tracks: Tracks) -> SearchScore:
        """Score the tracks of a single tracker."""
        if not len(tracks.numbers):
            return SearchScore(0, 0)
        truths = self._truths(tracks.states[:, :2].tolist())
        named = [tracks.labels[best] for best in tracks.log_beliefs.argmax(axis=1).tolist()]
        right = sum(truth == name for truth, name in zip(truths, named, strict=True))
        return SearchScore(sum(map(bool, truths)), right)
