"""
Reconstructs a mission from the robots' streams: its steps, decisions and evidence.

Only files are read. Each robot records its own view; duplicate records are shown once, with the
earliest timestamp.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any, TypeVar

import msgspec
from rclpy.serialization import deserialize_message

from swarm_consensus.core.base.confidence import format_confidence
from swarm_consensus.core.decide.values.estimates import parse_estimates
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.ros.convert import decision_from_message
from swarm_consensus.core.ros.definitions import type_name
from swarm_consensus.features.event_log.messages import StepRecord
from swarm_consensus.features.event_log.node.trail import without_votes
from swarm_consensus.features.event_log.protocol.evidence import EvidenceRecord, measurement_text
from swarm_consensus.features.event_log.protocol.records import Reason, StreamRecord
from swarm_consensus.features.event_log.store.errors import StreamError
from swarm_consensus.features.event_log.store.journal import RecoveredFolder
from swarm_consensus.features.event_log.store.reading import StreamReader
from swarm_consensus.msg import Decision

T = TypeVar('T')
# Each record is paired with its time in ns since 1970.
Step = tuple[int, StepRecord]
Decided = tuple[int, EvidenceRecord]

NAMED_MAX = 10
_ENDS = ('MissionCompleted', 'MissionFailed', 'MissionCancelled')
_INDENT = ' ' * 16


class Streams:
    """
    The streams under a set of directories, including replicated copies.

    :raises ValueError: a path is not a directory.
    :ivar problems: messages about unreadable data.
    """

    def __init__(self, folders: Sequence[Path]) -> None:
        for folder in folders:
            if not folder.is_dir():
                raise ValueError(
                    f"{folder}: not a directory; give a robot's directory, or a parent of it"
                )
        self._folders = folders
        self.problems: list[str] = []

    def records(self, stream: str) -> Iterator[StreamRecord]:
        """Yield the records of all streams with the given name."""
        found = {path for folder in self._folders for path in folder.rglob(stream)}
        for path in sorted(filter(Path.is_dir, found)):
            try:
                reader = StreamReader(RecoveredFolder(path))
                offset, end = reader.start, reader.end
                while offset < end:
                    page = reader.read(offset)
                    self.problems += [
                        f'{path}: records {gone.first} to {gone.end - 1} are damaged'
                        for gone in page.missing
                        if gone.reason is Reason.DAMAGED
                    ]
                    yield from page.records
                    offset = page.next
                if reader.ends_in_damage():
                    self.problems.append(f'{path}: the records from {end} on are damaged')
            except StreamError as error:
                self.problems.append(f'{path}: {error}')

    def values(self, stream: str, kind: type[T]) -> Iterator[tuple[int, T]]:
        """Yield the time and decoded value of each JSON record."""
        for record in self.records(stream):
            try:
                yield record.published_ns, msgspec.json.decode(record.data, type=kind)
            except (msgspec.DecodeError, ValueError) as error:
                self.problems.append(f'{stream}: record {record.offset} is left out: {error}')


def explain(streams: Streams, mission: str) -> Iterator[str]:
    """
    Yield report lines for each mission with the given name and for its children.

    :raises ValueError: the streams contain no step of the mission.
    """
    histories = _histories(streams, mission)
    decisions = _decisions(streams)
    for steps in histories:
        yield from _story(steps, decisions)


def _histories(streams: Streams, mission: str) -> list[list[Step]]:
    found: dict[tuple[int, str], dict[tuple[int, int], Step]] = defaultdict(dict)
    for time_ns, step in sorted(streams.values('mission_steps', StepRecord), key=_time):
        found[step.serial, step.mission].setdefault((step.run, step.number), (time_ns, step))
    histories = [
        [steps[place] for place in sorted(steps)]
        for (_, name), steps in sorted(found.items())
        if f'{name}/'.startswith(f'{mission}/')
    ]
    if not histories:
        newest = ', '.join([name for _, name in sorted(found)[-NAMED_MAX:]]) or 'none'
        raise ValueError(f"the streams have no mission '{mission}'; their newest ones: {newest}")
    return histories


def _decisions(streams: Streams) -> list[Decided]:
    """Return each decision once, with the best evidence that any robot recorded."""
    every = [each for each in streams.values('evidence', EvidenceRecord) if not each[1].returned]
    for record in streams.records('decisions'):
        if record.channel.schema_name == type_name(Decision):
            decision = decision_from_message(deserialize_message(record.data, Decision))
            # Fused answers drift with each belief; the `evidence` stream has the distinct ones.
            if decision.revision and not decision.expired and decision.level is not Level.FUSED:
                every.append((record.published_ns, without_votes(decision)))
    found: dict[object, Decided] = {}
    for time_ns, each in sorted(every, key=_time):
        # Revisions of fused answers are per robot and restart after a boot.
        own = (each.robot, time_ns) if each.level is Level.FUSED else ()
        # The revisions of a forgotten instance restart.
        key = (each.subject, each.revision, each.index, each.choice, each.status, own)
        first_ns, best = found.get(key, (time_ns, each))
        found[key] = (first_ns, max(best, each, key=lambda x: (x.exact, len(x.votes))))
    return list(found.values())


def _time(timed: tuple[int, object]) -> int:
    return timed[0]


def _story(steps: list[Step], decisions: list[Decided]) -> Iterator[str]:
    (begun_ns, first), (last_ns, last) = steps[0], steps[-1]
    ended = last.kind in _ENDS
    used = [_used_by(step, decisions) for step in steps]
    shown = {id(each) for each in used}
    meanwhile = [
        (time_ns, each)
        for time_ns, each in reversed(decisions)
        if begun_ns <= time_ns and (time_ns <= last_ns or not ended) and id(each) not in shown
    ]
    yield f'mission {first.mission}, {datetime.fromtimestamp(begun_ns * 1e-9):%Y-%m-%d}'
    expected = (1, 1)
    for (time_ns, step), decision in zip(steps, used, strict=True):
        while meanwhile and meanwhile[-1][0] <= time_ns:
            yield from _meanwhile(*meanwhile.pop())
        if (step.run, step.number) != expected:
            yield f'{_INDENT}steps are missing here: these streams do not have them'
        continued = step.kind == 'MissionContinued'
        expected = (step.run + 1, 1) if continued else (step.run, step.number + 1)
        yield f'{_clock(time_ns)}{step.text}'
        if decision is not None:
            yield f'{_INDENT}uses {_verdict(decision)}'
            yield from _evidence(decision)
    for each in reversed(meanwhile):
        yield from _meanwhile(*each)
    if not ended:
        yield f'{_INDENT}the streams end before the mission does'


def _used_by(step: Step, decisions: Iterable[Decided]) -> EvidenceRecord | None:
    """Return the decision that an activity, such as the action `decide`, returned."""
    time_ns, record = step
    named: Any = record.data.get('decision') if isinstance(record.data, dict) else None
    if record.kind != 'ActivityCompleted' or not isinstance(named, dict):
        return None
    found = None
    for decided_ns, each in decisions:
        if any(named.get(x) != getattr(each, x) for x in ('subject', 'choice', 'status')):
            continue
        same = (
            named.get('revision') == each.revision and named.get('index', each.index) == each.index
        )
        if each.level is Level.FUSED:
            in_time = decided_ns <= time_ns or (same and found is None)
            same = named.get('proposer') == each.proposer and in_time
        if same:
            found = each
    return found


def _clock(time_ns: int) -> str:
    return f'  {datetime.fromtimestamp(time_ns * 1e-9).time().isoformat("milliseconds")}  '


def _meanwhile(time_ns: int, decision: EvidenceRecord) -> Iterator[str]:
    yield f'{_clock(time_ns)}meanwhile {_verdict(decision)}'
    yield from _evidence(decision)


def _verdict(decision: EvidenceRecord) -> str:
    how = {
        Level.COMMITTED: f'proposed by {decision.proposer}, committed at {decision.index}',
        Level.AGREED: f'proposed by {decision.proposer}, agreed' if decision.proposer else 'agreed',
        Level.FUSED: f'fused by {decision.proposer} from {decision.robots} robots',
    }[decision.level]
    # The confidence of a proposed value is not measured.
    has_beliefs = bool(decision.voters) or decision.level is Level.FUSED
    sure = f' with {format_confidence(decision.confidence)}' if has_beliefs else ''
    if has_beliefs and parse_estimates(decision.choice):
        sure = ' with 95 % intervals'
    return (
        f'{decision.subject} = {decision.choice!r}, {decision.status.name}{sure}, '
        f'{how}{f": {decision.reason}" if decision.reason else ""}'
    )


def _evidence(decision: EvidenceRecord) -> Iterator[str]:
    for vote in decision.votes:
        believed = ', '.join(
            [f'{label} {format_confidence(p)}' for label, p in vote.probabilities.items()]
        )
        weight = '' if vote.weight == 1 else f', with weight {vote.weight:g}'
        source = '' if decision.exact else f' (as {decision.robot} had heard it)'
        report = f'believed {believed}'
        if vote.measured:
            report = f'measured {measurement_text(vote.measured)}'
        yield f'{_INDENT}  {vote.robot} {report}{weight}{source}'
    if unknown := sorted({*decision.voters} - {vote.robot for vote in decision.votes}):
        yield f'{_INDENT}  voters without a belief in these streams: {", ".join(unknown)}'
