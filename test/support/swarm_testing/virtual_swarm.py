"""
The harness of all tests that run real runtimes on virtual time.

`VirtualSwarm` builds the world, advances time, records the outputs and matches responses to
requests. Code for one feature holds a swarm or takes it as an argument; it does not derive from it.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import fields, replace
import itertools
import math
from types import MappingProxyType
from typing import Any, NamedTuple, TypeVar

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import (
    BeliefSeen,
    DecideRequest,
    DecideResponse,
    DecisionMade,
    DecisionReadRequest,
    ProposeRequest,
    ProposeResponse,
)
from swarm_consensus.core.decide.policy.policy import Policy, quorum_of
from swarm_consensus.core.decide.values.types import ANY_REVISION, Decision, Level
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Input, Output, StatusReport
from swarm_consensus.core.members.messages import TransferRequest, VoterChangeRequest
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import Frame
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.features.keyvalue.messages import (
    KeyValueRequest,
    RangeRequest,
    WatchNotification,
    WatchRequest,
)
from swarm_consensus.features.keyvalue.protocol.operations import Event, Operation
from swarm_consensus.features.models.runtime.setup import ModelSetup
from swarm_consensus.missions import Registry
from swarm_consensus.simulation.in_process import (
    SLOT_NS,
    BootSettings,
    InProcessSwarm,
    Listener,
    shared_codecs,
)
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.observer import Observer, Observers
from swarm_consensus.simulation.world import World

LABELS = ('cat', 'dog', 'fox')
OutputT = TypeVar('OutputT')


def changed(config: RuntimeConfig, **changes: object) -> RuntimeConfig:
    """
    Return a copy of a configuration with changed core or feature settings.

    :param changes: fields, with the prefix of their class (`agreed_window=2`), or all settings of a
        feature (`tasks=TaskSettings()`).
    """
    features = {}
    for feature, old in config.features.items():
        base = changes.pop(feature) if type(changes.get(feature)) is type(old) else old
        own = [each.name for each in fields(old) if old.prefix + each.name in changes]
        features[feature] = replace(base, **{name: changes.pop(old.prefix + name) for name in own})
    return replace(config, features=features, **changes)


def policy(robots: int, **changes: object) -> Policy:
    """Return the policy of the subject 'animal', with the given changes."""
    base = Policy(
        name='animal',
        labels=LABELS,
        labels_hash=labels_hash(LABELS),
        level=Level.COMMITTED,
        quorum=quorum_of('majority', robots),
        confidence=0.8,
        settle_ns=50 * MILLISECOND,
        deadline_ns=SECOND,
        decide_at_deadline=True,
        revise=False,
        evidence_age_max_ns=5 * SECOND,
        fusion='log_linear',
    )
    return replace(base, **changes)  # type: ignore[arg-type]


def names(count: int) -> tuple[str, ...]:
    """Return the robot names r1, r2, ..."""
    return tuple(f'r{n + 1}' for n in range(count))


class SentFrame(NamedTuple):
    """A frame, with the time and the place from which it was sent."""

    time_ns: int
    place: str
    frame: Frame


class _FrameRecorder(Observer):
    def __init__(self, frames: list[SentFrame]) -> None:
        self._frames = frames

    def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
        self._frames += [SentFrame(now_ns, robot, frame) for frame in frames]


class Inbox:
    """A queue of outputs, for a driver that handles them between two steps."""

    def __init__(self, kinds: tuple[type, ...]) -> None:
        self._kinds = kinds
        self._waiting: deque[tuple[int, str, Any]] = deque()

    def hear(self, now_ns: int, robot: str, output: Output) -> None:
        """Queue an output if it has one of the types."""
        if isinstance(output, self._kinds):
            self._waiting.append((now_ns, robot, output))

    def take(self) -> list[tuple[int, str, Any]]:
        """Remove and return the queued (time in ns, robot, output)."""
        return list(self.drain())

    def drain(self) -> Iterator[tuple[int, str, Any]]:
        """Like `take`, but also yield the outputs that the caller causes while it iterates."""
        while self._waiting:
            yield self._waiting.popleft()


class VirtualSwarm:
    """
    Robots in a simulated world, and their recorded outputs.

    :param robots: the number of robots, named r1..rN, or the configuration of each.
    :param policies: the subjects of numbered robots; by default only 'animal'.
    :param own: changes to the settings of single robots.
    :param crowd: deliver frames in groups and decode each batch once, as in
        `simulation/in_process.py`; ten times faster for large swarms.
    :param record: whether to fill `told`; a long run that only listens saves the memory.
    :param changes: changes to the settings of all robots; see `changed`.
    :ivar told: every output as (time in ns, robot, output).
    :ivar frames: the frames sent since `record_frames`.
    :ivar simulation: the simulator behind a swarm from `of_settings`.
    """

    simulation: InProcessSwarm

    def __init__(
        self,
        robots: int | Sequence[RuntimeConfig] = 3,
        seed: int = 1,
        faults: Faults = Faults(),  # noqa: B008
        policies: Sequence[Policy] | None = None,
        *,
        observer: Observer | None = None,
        keys: Mapping[str, Keys] | None = None,
        models: Sequence[ModelSetup] = (),
        missions: Callable[[str], Registry] | None = None,
        own: Mapping[str, Mapping[str, object]] = MappingProxyType({}),
        crowd: bool = False,
        stations: bool = False,
        overhear: bool = True,
        record: bool = True,
        **changes: object,
    ) -> None:
        if isinstance(robots, int):
            subjects = tuple(policies or [policy(robots)])
            robots = [
                RuntimeConfig('zoo', robot, names(robots), subjects, name_probe_ns=0)
                for robot in names(robots)
            ]
        self.robots = tuple(config.robot for config in robots)
        self.keys = dict(keys or {})
        self.told: list[tuple[int, str, Output]] = []
        self.frames: list[SentFrame] = []
        self._record = record
        self._request_keys = itertools.count(1)
        self._listeners: list[Listener] = []
        self._latest: dict[tuple[str, type], Any] = {}
        self._responses: dict[tuple[int, type], list[Any]] = {}
        self.world = World(
            seed,
            [changed(each, **{**changes, **own.get(each.robot, {})}) for each in robots],
            faults,
            self._hear,
            observer=observer,
            overhear=overhear,
            keys=keys,
            models=models,
            missions=missions,
            slot_ns=SLOT_NS if crowd else 0,
            codec=shared_codecs()[0] if crowd else MESSAGES,
            stations=stations,
        )

    @classmethod
    def of_settings(
        cls,
        robots: Sequence[BootSettings],
        seed: int = 1,
        *,
        slot_ns: int = SLOT_NS,
        record: bool = True,
    ) -> VirtualSwarm:
        """Return the robots of a swarm file in the simulator, which has a wall clock and fleets."""
        swarm = cls((), record=record)
        swarm.simulation = InProcessSwarm(robots, seed, slot_ns=slot_ns)
        swarm.simulation.listen(swarm._hear)
        swarm.world = swarm.simulation.world
        swarm.robots = swarm.simulation.robots
        return swarm

    # -- time --------------------------------------------------------------------------------------

    @property
    def now_s(self) -> float:
        """The virtual time in s."""
        return self.world.now_ns / SECOND

    def run(self, seconds: float) -> None:
        """Advance virtual time."""
        self.world.run(self.world.now_ns + int(seconds * SECOND))

    def run_to(self, time_s: float) -> None:
        """Advance virtual time to `time_s`."""
        self.world.run(round(time_s * SECOND))

    def run_until(
        self, condition: Callable[[], object], seconds: float = 60, step_s: float = 0.02
    ) -> float:
        """Advance time until the condition holds, and return the elapsed seconds."""
        began_ns = self.world.now_ns
        while not condition():
            assert self.world.now_ns - began_ns < seconds * SECOND, f'not within {seconds} s'
            self.run(step_s)
        return (self.world.now_ns - began_ns) / SECOND

    def run_in_steps(
        self,
        seconds: float,
        step_s: float,
        before: Callable[[], None] = lambda: None,
        after: Callable[[], None] = lambda: None,
    ) -> None:
        """Advance time in steps, and let a driver act before and after each."""
        for _ in range(round(seconds / step_s)):
            before()
            self.run(step_s)
            after()

    def every(self, period_s: float, action: Callable[[], None]) -> None:
        """Run an action now, and then once in each period."""
        action()
        self.world.at(
            self.world.now_ns + int(period_s * SECOND), lambda: self.every(period_s, action)
        )

    # -- outputs -----------------------------------------------------------------------------------

    def _hear(self, now_ns: int, robot: str, output: Output) -> None:
        if self._record:
            self.told.append((now_ns, robot, output))
        self._latest[robot, type(output)] = output
        if isinstance(key := getattr(output, 'key', None), int):
            self._responses.setdefault((key, type(output)), []).append(output)
        for listener in self._listeners:
            listener(now_ns, robot, output)

    def forget_outputs(self) -> None:
        """Drop the recorded outputs and responses, except each robot's newest of a type."""
        self.told.clear()
        self._responses.clear()

    def listen(self, listener: Listener) -> None:
        """Pass each future output to a listener, within the step that produces it."""
        self._listeners.append(listener)

    def inbox(self, *kinds: type) -> Inbox:
        """Return a queue of the future outputs of the given types."""
        inbox = Inbox(kinds)
        self.listen(inbox.hear)
        return inbox

    def observe(self, observer: Observer) -> None:
        """Add an observer of the world's future events."""
        self.world.observer = Observers(self.world.observer, observer)

    def record_frames(self) -> None:
        """Append each future frame to `frames`."""
        self.observe(_FrameRecorder(self.frames))

    def outputs(self, robot: str, kind: type[OutputT]) -> list[OutputT]:
        """Return a robot's outputs of one type."""
        return [o for _, r, o in self.told if r == robot and isinstance(o, kind)]

    def latest(self, robot: str, kind: type[OutputT]) -> OutputT | None:
        """Return a robot's newest output of exactly this type, or None."""
        return self._latest.get((robot, kind))

    def decisions(self, robot: str) -> list[Decision]:
        """Return the decisions that a robot published."""
        return [made.decision for made in self.outputs(robot, DecisionMade)]

    def status(self, robot: str) -> StatusReport:
        """Return the latest status of a robot."""
        report = self.latest(robot, StatusReport)
        assert report is not None, f'{robot} has reported no status'
        return report

    # -- robots ------------------------------------------------------------------------------------

    @property
    def running(self) -> list[str]:
        """The robots that are up."""
        return [robot for robot in self.robots if self.world.up(robot)]

    def runtime(self, robot: str) -> RobotRuntime:
        """Return the runtime of a robot that is up."""
        runtime = self.world.runtime(robot)
        assert runtime is not None, f'{robot} is down'
        return runtime

    @property
    def leader(self) -> str:
        """The leader of the highest term that any robot reports."""
        reports = [self.status(robot).status for robot in self.running]
        return max(reports, key=lambda status: status.term).leader

    def elect(self) -> str:
        """Advance time until there is a leader, and return it."""
        for _ in range(100):
            self.run(0.1)
            if self.leader and self.world.up(self.leader):
                return self.leader
        raise AssertionError('no leader within 10 s of virtual time')

    def reconfigure(self, robot: str, **changes: object) -> None:
        """Change a robot's settings, effective from its next boot."""
        self.world.configure(robot, lambda config: changed(config, **changes))

    def digests(self) -> dict[str, tuple[int, str]]:
        """Return the applied (index, digest) of each running robot."""
        reports = {robot: self.status(robot).status for robot in self.running}
        return {r: (s.applied_index, s.applied_digest) for r, s in reports.items()}

    # -- requests and responses --------------------------------------------------------------------

    def request(self, robot: str, kind: Callable[..., Input], *fields: object) -> int:
        """Send a robot `kind(key, *fields)` with a new key, and return the key."""
        key = next(self._request_keys)
        self.world.put(robot, kind(key, *fields))
        return key

    def responses(self, key: int, kind: type[OutputT]) -> list[OutputT]:
        """Return the outputs of one type that carry a key, such as the notifications of a watch."""
        return list(self._responses.get((key, kind), ()))

    def response(self, key: int, kind: type[OutputT]) -> OutputT | None:
        """Return the only response to a request, or None if there is none yet."""
        found = self.responses(key, kind)
        assert len(found) <= 1, f'request {key} was answered {len(found)} times'
        return found[0] if found else None

    def wait_for(
        self, key: int, kind: type[OutputT], seconds: float = 60, step_s: float = 0.02
    ) -> OutputT:
        """Advance time until a request has its response, and return it; 0 s waits for none."""
        self.run_until(lambda: self.responses(key, kind), seconds, step_s)
        response = self.response(key, kind)
        assert response is not None
        return response

    def decision_for(self, key: int) -> Decision | None:
        """Return the decision in the response to `propose` or `decide`, or None."""
        response = self.response(key, ProposeResponse) or self.response(key, DecideResponse)
        return None if response is None else response.decision

    # -- common inputs; each request returns its key -----------------------------------------------

    def believe(
        self, robot: str, *probabilities: float, subject: str = 'animal', age_ms: float = 0
    ) -> None:
        """Give a robot a belief, as probabilities of the labels."""
        values = tuple(math.log(p) for p in probabilities)
        self.world.put(robot, BeliefSeen(subject, 0, values, int(age_ms * MILLISECOND)))

    def propose(
        self,
        robot: str,
        choice: str,
        subject: str = 'target',
        expected: int = ANY_REVISION,
        request_id: str = '',
        timeout: float = 2.0,
        value: bytes = b'',
    ) -> int:
        """Send a proposal."""
        timeout_ns = int(timeout * SECOND)
        return self.request(
            robot, ProposeRequest, subject, choice, value, expected, request_id, timeout_ns
        )

    def decide(self, robot: str, subject: str = 'animal', timeout: float = 2.0) -> int:
        """Request a decision."""
        return self.request(robot, DecideRequest, subject, 1, int(timeout * SECOND))

    def read(
        self, robot: str, subject: str = '', linearizable: bool = True, timeout: float = 2.0
    ) -> int:
        """Read decisions."""
        timeout_ns = int(timeout * SECOND)
        return self.request(robot, DecisionReadRequest, subject, 1, 1000, linearizable, timeout_ns)

    def change(
        self, robot: str, operation: Operation, request_id: str = '', timeout: float = 2.0
    ) -> int:
        """Send a key-value operation."""
        return self.request(robot, KeyValueRequest, operation, request_id, int(timeout * SECOND))

    def range(
        self,
        robot: str,
        first: str = '',
        last: str = '',
        linearizable: bool = True,
        timeout: float = 2.0,
    ) -> int:
        """Read a range of keys."""
        timeout_ns = int(timeout * SECOND)
        return self.request(robot, RangeRequest, first, last, 1000, linearizable, timeout_ns)

    def watch(self, robot: str, first: str = '', last: str = '', from_index: int = 1) -> int:
        """Watch a range of keys."""
        return self.request(robot, WatchRequest, first, last, from_index)

    def watched(self, key: int) -> list[Event]:
        """Return all events that a watch received."""
        return [event for each in self.responses(key, WatchNotification) for event in each.events]

    def transfer(self, robot: str, target: str = '', timeout: float = 2.0) -> int:
        """Request a leadership transfer."""
        return self.request(robot, TransferRequest, target, int(timeout * SECOND))

    def change_members(
        self, robot: str, voters: Sequence[str], learners: Sequence[str], timeout: float = 5.0
    ) -> int:
        """Request a membership change."""
        timeout_ns = int(timeout * SECOND)
        return self.request(robot, VoterChangeRequest, tuple(voters), tuple(learners), timeout_ns)
