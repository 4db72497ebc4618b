"""A small swarm on virtual time for runtime tests, which records all outputs."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import fields, replace
import itertools
import math
from types import MappingProxyType
from typing import TypeVar

from swarm_consensus.core.decisions.policy import Policy, quorum_of
from swarm_consensus.core.decisions.types import ANY_REVISION, Decision, Level
from swarm_consensus.core.membership.messages import (
    TransferRequest,
    TransferResponse,
    VoterChangeRequest,
    VoterChangeResponse,
)
from swarm_consensus.core.runtime.wire import MESSAGES
from swarm_consensus.core.runtime_types.config import MILLISECOND, SECOND, RuntimeConfig
from swarm_consensus.core.runtime_types.events import Output, StatusReport
from swarm_consensus.core.subjects.messages import (
    BeliefSeen,
    DecideRequest,
    DecideResponse,
    DecisionMade,
    DecisionReadRequest,
    DecisionReadResponse,
    ProposeRequest,
    ProposeResponse,
)
from swarm_consensus.core.transport.hashes import labels_hash
from swarm_consensus.core.transport.keys import Keys
from swarm_consensus.features.keyvalue.messages import (
    KeyValueRequest,
    KeyValueResponse,
    RangeRequest,
    RangeResponse,
    WatchNotification,
    WatchRequest,
)
from swarm_consensus.features.keyvalue.protocol.operations import Event, Operation
from swarm_consensus.features.models.runtime.setup import ModelSetup
from swarm_consensus.missions import Registry
from swarm_consensus.simulation.in_process import SLOT_NS, CachingCodec
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.observer import Observer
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


class Swarm:
    """
    Robots r1..rN in a simulated world, and their recorded outputs.

    :param crowd: deliver frames in groups and decode each batch once, as in
        `simulation/in_process.py`; ten times faster for large swarms.
    """

    def __init__(
        self,
        robots: int = 3,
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
        **changes: object,
    ) -> None:
        self.robots = names(robots)
        self.told: list[tuple[int, str, Output]] = []
        self._keys = itertools.count(1)
        configs = [
            changed(
                RuntimeConfig(
                    swarm='zoo',
                    robot=robot,
                    robots=self.robots,
                    policies=tuple(policies or [policy(robots)]),
                    name_probe_ns=0,
                ),
                **{**changes, **own.get(robot, {})},
            )
            for robot in self.robots
        ]
        self.world = World(
            seed,
            configs,
            faults,
            lambda t, r, o: self.told.append((t, r, o)),
            observer=observer,
            keys=keys,
            models=models,
            missions=missions,
            slot_ns=SLOT_NS if crowd else 0,
            codec=CachingCodec() if crowd else MESSAGES,
            stations=stations,
        )

    def run(self, seconds: float) -> None:
        """Advance virtual time."""
        self.world.run(self.world.now_ns + int(seconds * SECOND))

    def outputs(self, robot: str, kind: type[OutputT]) -> list[OutputT]:
        """Return a robot's outputs of one type."""
        return [o for _, r, o in self.told if r == robot and isinstance(o, kind)]

    def decisions(self, robot: str) -> list[Decision]:
        """Return the decisions that a robot published."""
        return [made.decision for made in self.outputs(robot, DecisionMade)]

    def status(self, robot: str) -> StatusReport:
        """Return the latest status of a robot."""
        return self.outputs(robot, StatusReport)[-1]

    @property
    def leader(self) -> str:
        """The leader of the highest term that any robot reports."""
        reports = [self.status(r).status for r in self.robots if self.world.up(r)]
        return max(reports, key=lambda s: s.term).leader

    def elect(self) -> str:
        """Advance time until there is a leader, and return it."""
        for _ in range(100):
            self.run(0.1)
            if self.leader and self.world.up(self.leader):
                return self.leader
        raise AssertionError('no leader within 10 s of virtual time')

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
        """Send a proposal to a robot and return the response key."""
        key = next(self._keys)
        timeout_ns = int(timeout * SECOND)
        asked = ProposeRequest(key, subject, choice, value, expected, request_id, timeout_ns)
        self.world.put(robot, asked)
        return key

    def read(
        self, robot: str, subject: str = '', linearizable: bool = True, timeout: float = 2.0
    ) -> int:
        """Send a read request to a robot and return the response key."""
        key = next(self._keys)
        asked = DecisionReadRequest(key, subject, 1, 1000, linearizable, int(timeout * SECOND))
        self.world.put(robot, asked)
        return key

    def change(
        self, robot: str, operation: Operation, request_id: str = '', timeout: float = 2.0
    ) -> int:
        """Send a key-value operation to a robot and return the response key."""
        key = next(self._keys)
        asked = KeyValueRequest(key, operation, request_id, int(timeout * SECOND))
        self.world.put(robot, asked)
        return key

    def range(
        self,
        robot: str,
        first: str = '',
        last: str = '',
        linearizable: bool = True,
        timeout: float = 2.0,
    ) -> int:
        """Request a range of keys from a robot and return the response key."""
        key = next(self._keys)
        asked = RangeRequest(key, first, last, 1000, linearizable, int(timeout * SECOND))
        self.world.put(robot, asked)
        return key

    def watch(self, robot: str, first: str = '', last: str = '', from_index: int = 1) -> int:
        """Watch a range of keys on a robot and return the key of its notifications."""
        key = next(self._keys)
        self.world.put(robot, WatchRequest(key, first, last, from_index))
        return key

    def changed(self, key: int) -> KeyValueResponse | None:
        """Return the response to a key-value change, or None."""
        answers = [o for _, _, o in self.told if isinstance(o, KeyValueResponse) and o.key == key]
        assert len(answers) <= 1, f'change {key} was answered {len(answers)} times'
        return answers[0] if answers else None

    def ranged(self, key: int) -> RangeResponse | None:
        """Return the response to a range request, or None."""
        answers = [o for _, _, o in self.told if isinstance(o, RangeResponse) and o.key == key]
        assert len(answers) <= 1, f'range {key} was answered {len(answers)} times'
        return answers[0] if answers else None

    def watched(self, key: int) -> list[Event]:
        """Return all events that a watch received."""
        told = [o for _, _, o in self.told if isinstance(o, WatchNotification) and o.key == key]
        return [event for one in told for event in one.events]

    def decide(self, robot: str, subject: str = 'animal', timeout: float = 2.0) -> int:
        """Send a decide request to a robot and return the response key."""
        key = next(self._keys)
        self.world.put(robot, DecideRequest(key, subject, 1, int(timeout * SECOND)))
        return key

    def transfer(self, robot: str, target: str = '', timeout: float = 2.0) -> int:
        """Request a leadership transfer and return the response key."""
        key = next(self._keys)
        self.world.put(robot, TransferRequest(key, target, int(timeout * SECOND)))
        return key

    def transferred(self, key: int) -> TransferResponse | None:
        """Return the response to a leadership transfer, or None."""
        answers = [o for _, _, o in self.told if isinstance(o, TransferResponse) and o.key == key]
        assert len(answers) <= 1, f'transfer {key} was answered {len(answers)} times'
        return answers[0] if answers else None

    def change_members(
        self, robot: str, voters: Sequence[str], learners: Sequence[str], timeout: float = 5.0
    ) -> int:
        """Request a membership change and return the response key."""
        key = next(self._keys)
        asked = VoterChangeRequest(key, tuple(voters), tuple(learners), int(timeout * SECOND))
        self.world.put(robot, asked)
        return key

    def was_changed(self, key: int) -> VoterChangeResponse | None:
        """Return the response to a membership change, or None."""
        told = [output for _, _, output in self.told]
        answers = [o for o in told if isinstance(o, VoterChangeResponse) and o.key == key]
        assert len(answers) <= 1, f'change {key} was answered {len(answers)} times'
        return answers[0] if answers else None

    def reconfigure(self, robot: str, **changes: object) -> None:
        """Change a robot's settings, effective from its next boot."""
        self.world.configure(robot, lambda config: changed(config, **changes))

    def proposed(self, key: int) -> Decision | None:
        """Return the response to a proposal, or None."""
        return self._answer(key, ProposeResponse)

    def decided(self, key: int) -> Decision | None:
        """Return the response to a decide request, or None."""
        return self._answer(key, DecideResponse)

    def _answer(
        self, key: int, kind: type[ProposeResponse] | type[DecideResponse]
    ) -> Decision | None:
        answers = [o.decision for _, _, o in self.told if isinstance(o, kind) and o.key == key]
        assert len(answers) <= 1, f'request {key} was answered {len(answers)} times'
        return answers[0] if answers else None

    def was_read(self, key: int) -> DecisionReadResponse | None:
        """Return the response to a read, or None."""
        told = [output for _, _, output in self.told]
        answers = [o for o in told if isinstance(o, DecisionReadResponse) and o.key == key]
        assert len(answers) <= 1, f'read {key} was answered {len(answers)} times'
        return answers[0] if answers else None

    def digests(self) -> dict[str, tuple[int, str]]:
        """Return the applied (index, digest) of each running robot."""
        reports = {r: self.status(r).status for r in self.robots if self.world.up(r)}
        return {r: (s.applied_index, s.applied_digest) for r, s in reports.items()}
