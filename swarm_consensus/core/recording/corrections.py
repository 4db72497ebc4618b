"""
Compares a replay with a recording from before the correction of decisions from evidence.

The old logic is not kept. Calls are compared exactly until one differs. If the robot has had
evidence, and a result or frame that depends on it differs, the replay continues. Frames and the
status are then no longer compared, because they count all earlier frames. Other outputs may shift
to another call, so those of each type are compared in order.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Sequence
from dataclasses import dataclass
from random import Random
import re
from typing import Any

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.types import Decision, Level, RobotEvidence
from swarm_consensus.core.fusion.protocol.messages import Estimate, Items, Shares
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.recording.comparer import (
    NO_OUTPUT,
    STRING,
    CallEffects,
    Diverged,
    Divergence,
    compare_frames,
    compare_outputs,
    same_output,
    type_of,
)
from swarm_consensus.core.recording.recorder import Make
from swarm_consensus.core.recording.rounded import RoundingFilter
from swarm_consensus.core.runtime.ports import Clock, Transport
from swarm_consensus.core.runtime.wire import MESSAGE_KINDS
from swarm_consensus.core.runtime_types.config import RuntimeConfig
from swarm_consensus.core.runtime_types.events import Input
from swarm_consensus.core.storage.port import Storage
from swarm_consensus.core.subjects.messages import BeliefSeen
from swarm_consensus.core.transport.codec import Buffer, Codec
from swarm_consensus.core.transport.frame import TrafficClass

CORRECTED_IN = '0.6.0'

_EVIDENCE_MESSAGES = (RobotEvidence, Items, Shares, Estimate)
# These classes carry beliefs, ballots and proposed verdicts.
_EVIDENCE_CLASSES = (TrafficClass.BELIEF, TrafficClass.AGREEMENT, TrafficClass.LOG)
_EVIDENCE_OUTPUTS = ('DecideProgress', 'DecideResponse', 'EvidenceNotification')
_DECISION_OUTPUTS = ('DecisionMade', 'DecisionReadResponse')
_TRAFFIC_OUTPUTS = ('StatusReport', 'FlowNotification')

# The first group of each pattern is a string, which is kept.
_AGE = re.compile(rf'({STRING})|oldest_age_s=[^,]+, ')
_EVIDENCE_STATUS = re.compile(
    rf'({STRING})|evidence_dropped={{[^}}]*}}|agreed_open=\d+|sees={STRING}'
    rf'|sight_problems=\((?:{STRING}|[, ])*\)'
)
# A proposed value has no contributing robots, and no deadline that could leave it undecided.
_FROM_EVIDENCE = re.compile(r'robots=[1-9]|voters=\([^)]|, revision=0, |\.FUSED: ')


def gossips_only_now(config: RuntimeConfig) -> bool:
    """Return whether only the correction makes a robot gossip, even without evidence."""
    policies = [policy for policy in config.policies if policy.labels]
    gossiped = config.objects or any(policy.level is not Level.AGREED for policy in policies)
    return not gossiped and any(policy.revise for policy in policies)


class EvidenceDetector(Codec[Any]):
    """A message codec that notes whether it has decoded evidence of a peer."""

    def __init__(self) -> None:
        super().__init__(MESSAGE_KINDS)
        self.has_evidence = False

    def decode_batch(self, data: Buffer, receiver: str | None = None) -> tuple[Any, ...]:
        """See `Codec`."""
        messages = super().decode_batch(data, receiver)
        self.has_evidence |= any(type(message) in _EVIDENCE_MESSAGES for message in messages)
        return messages


@dataclass(frozen=True, slots=True)
class UncorrectedRobot:
    """
    The runtime factory for a recording of `release`; its runtime decodes with `detector`.

    :param differs_from_boot: see `gossips_only_now`.
    """

    release: str
    detector: EvidenceDetector
    make: Make
    differs_from_boot: bool = False

    def __call__(
        self, clock: Clock, transport: Transport, storage: Storage, random: Random
    ) -> RobotRuntime:
        """Create the runtime."""
        return self.make(clock, transport, storage, random)


@value
class Correction:
    """
    How a replay differs from a recording that was made before the correction.

    :param release: the release that made the recording.
    :param first: the first difference; frames and the status are compared only up to it.
    :param recorded_decisions: all decisions in the recording.
    :param unexplained: later differences in outputs that are no results of evidence; the first of
        each type.
    """

    release: str
    first: Divergence
    recorded_decisions: tuple[Decision, ...]
    unexplained: tuple[Divergence, ...]


class CorrectionComparer:
    """
    Compares the calls of one recording, in order.

    :ivar first: the first difference that the correction explains; None if there is none yet.
    """

    def __init__(self, robot: UncorrectedRobot, rounding: RoundingFilter | None = None) -> None:
        self._rounding = rounding
        self._robot = robot
        self._is_affected = robot.differs_from_boot
        self._streams: defaultdict[str, _OutputStream] = defaultdict(
            lambda: _OutputStream(rounding)
        )
        self.first: Divergence | None = None

    def compare(
        self,
        call: int,
        seconds: float,
        inputs: Sequence[Input],
        recorded: CallEffects,
        replayed: CallEffects,
    ) -> None:
        """Compare a call; raise `Diverged` if the first difference has another cause."""
        old = [_without_age(output) for output in recorded.outputs]
        new = [_without_age(output) for output in replayed.outputs]
        if self.first is None:
            self._is_affected |= self._robot.detector.has_evidence
            self._is_affected |= any(type(item) is BeliefSeen for item in inputs)
            try:
                compare_outputs(old, new, self._rounding)
                compare_frames(recorded.frames, replayed.frames)
                return
            except Diverged as diverged:
                frames_differ = _evidence_frames(recorded) != _evidence_frames(replayed)
                if not (self._is_affected and (frames_differ or _results_differ(old, new))):
                    raise
                self.first = diverged.at(call, seconds)
        for output in filter(_stays_comparable, old):
            self._streams[type_of(output)].add(call, seconds, output, is_recorded=True)
        for output in filter(_stays_comparable, new):
            self._streams[type_of(output)].add(call, seconds, output, is_recorded=False)

    def result(self, recorded_decisions: Sequence[Decision]) -> Correction | None:
        """Return the differences after the last call; None if the correction changed nothing."""
        if self.first is None:
            return None
        differences = filter(None, [stream.difference() for stream in self._streams.values()])
        unexplained = tuple(sorted(differences, key=lambda difference: difference.call))
        return Correction(self._robot.release, self.first, tuple(recorded_decisions), unexplained)


class _OutputStream:
    """Pairs the recorded and replayed outputs of one type, up to the first unexplained pair."""

    def __init__(self, rounding: RoundingFilter | None) -> None:
        self._rounding = rounding
        # The outputs of the side that is ahead, as (call, seconds, text).
        self._unpaired: deque[tuple[int, float, str]] = deque()
        self._recording_is_ahead = False
        self._difference: Divergence | None = None

    def add(self, call: int, seconds: float, output: str, *, is_recorded: bool) -> None:
        if self._difference is not None:
            return
        if self._unpaired and is_recorded != self._recording_is_ahead:
            self._compare_with_unpaired(output)
        else:
            self._unpaired.append((call, seconds, output))
            self._recording_is_ahead = is_recorded

    def difference(self) -> Divergence | None:
        while self._unpaired and self._difference is None:
            self._compare_with_unpaired(NO_OUTPUT)
        return self._difference

    def _compare_with_unpaired(self, later: str) -> None:
        call, seconds, earlier = self._unpaired.popleft()
        old, new = (earlier, later) if self._recording_is_ahead else (later, earlier)
        if not (
            same_output(old, new, rounding=self._rounding) or _is_result(old) or _is_result(new)
        ):
            self._difference = Divergence(call, seconds, 'tells', old, new)


def _without_age(output: str) -> str:
    return _AGE.sub(r'\1', output) if 'oldest_age_s=' in output else output


def _is_result(output: str) -> bool:
    """Return whether evidence determines an output."""
    kind = type_of(output)
    if kind in _DECISION_OUTPUTS:
        return _FROM_EVIDENCE.search(output) is not None
    return kind in _EVIDENCE_OUTPUTS


def _stays_comparable(output: str) -> bool:
    kind = type_of(output)
    # Each read has one response, so these stay paired even if only one side has a decision.
    return kind == 'DecisionReadResponse' or not (kind in _TRAFFIC_OUTPUTS or _is_result(output))


def _results_differ(recorded: Sequence[str], replayed: Sequence[str]) -> bool:
    """Return whether the results of evidence, or its part of the status, differ in one call."""
    old = [output for output in recorded if _is_result(output)]
    new = [output for output in replayed if _is_result(output)]
    if len(old) != len(new) or not all(map(same_output, old, new)):
        return True
    return any(
        not same_output(*pair)
        and same_output(*[_EVIDENCE_STATUS.sub(r'\1', text) for text in pair])
        for pair in zip(recorded, replayed, strict=False)
    )


def _evidence_frames(effects: CallEffects) -> Counter[tuple[int, str, bytes]]:
    """Return the frames that may follow from evidence, without their sequence numbers."""
    return Counter(
        (kind, to, digest) for kind, to, _, digest in effects.frames if kind in _EVIDENCE_CLASSES
    )
