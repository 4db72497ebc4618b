"""
Finds a decision and its evidence in the robots' event logs.

The proposer of a committed decision has its exact evidence, every robot that of an agreed one, and
only the fusing robot that of a fused answer.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
import math
from typing import Any

import msgspec

from swarm_consensus.core.base.units import MS_PER_S, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.estimates import parse_estimates
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.features.event_log.protocol.evidence import EvidenceRecord
from swarm_consensus.features.event_log.protocol.records import as_key
from swarm_consensus.views.evidence.ids import DecisionId, decision_id
from swarm_consensus.views.evidence.search import NotRecordedError, newest
from swarm_consensus.views.history.reader import EventLogError, EventLogReader, LoggedRecord
from swarm_consensus.views.values import DecisionLine, SwarmView

ROBOTS_ASKED_MAX = 3
# How long after a decision its records may be written, and how far its evidence may lag behind it.
WRITTEN_S, LAG_S = 10.0, 2.0
NOT_HEARD = 'it is not heard'


@value
class FoundEvidence:
    """
    The best record of a decision.

    :param record: None if no robot has one.
    :param problems: why robots that were tried have none, by robot.
    :param time_s: when the record's robot wrote it, on its wall clock.
    """

    record: EvidenceRecord | None
    problems: dict[str, str]
    time_s: float = 0.0


def has_evidence(line: DecisionLine) -> bool:
    """Return whether the robots may have recorded beliefs for a decision."""
    return line.revision > 0 and (bool(line.voters) or line.level == 'fused')


def heard_robots(view: SwarmView) -> list[str]:
    """Return the robots that can be asked, the best one first."""
    heard = [row.robot for row in view.robots if row.heard]
    return sorted(heard, key=lambda robot: robot != view.to_ask)


async def find_decision(reader: EventLogReader, view: SwarmView, key: DecisionId) -> DecisionLine:
    """
    Return a decision from the view, or else from the stream `decisions`.

    :raises EventLogError: neither has it.
    """
    for line in view.decisions:
        if decision_id(line) == str(key):
            return line
    logged = await _logged(reader, heard_robots(view), key)
    message = logged.value
    is_answer = Status(message.status).answered and bool(message.voters) and key.level != 'fused'
    return DecisionLine(
        _stamp_ns(message), message.subject, message.choice, message.revision,
        message.confidence, key.level, Status(message.status).name, message.index, message.term,
        message.proposer, tuple(message.voters), message.latency, message.reason, (key.robot,),
        returned=is_answer and not message.latency and _is_at(logged, key.time_ms),
    )  # fmt: skip


async def find_evidence(
    reader: EventLogReader, heard: Sequence[str], key: DecisionId, line: DecisionLine
) -> FoundEvidence:
    """Return the exact record of a decision if a robot has it, or else another robot's."""
    others = [each for each in (key.robot, *line.voters, *heard) if each in heard]
    robots = [line.proposer] if line.level == 'fused' else [line.proposer, *others]
    if line.returned:
        # Only the robots on which the decision had expired have recorded its return.
        robots = [each for each in line.known_by if each in heard] or [key.robot]
    problems: dict[str, str] = {}
    for robot in list(dict.fromkeys(filter(None, robots)))[:ROBOTS_ASKED_MAX]:
        try:
            if robot not in heard:
                raise EventLogError(NOT_HEARD)
            record, time_s = await _recorded(reader, heard, robot, key, line)
            return FoundEvidence(record, problems, time_s)
        except EventLogError as error:
            problems[robot] = str(error)
    return FoundEvidence(None, problems)


async def _logged(reader: EventLogReader, heard: Sequence[str], key: DecisionId) -> LoggedRecord:
    """Return the record of a decision in the stream `decisions`."""
    # Fused answers and reports of no answer belong to one robot, and their revisions repeat.
    shared = key.level != 'fused' and key.revision > 0
    robot = key.robot
    if robot not in heard:
        if not shared or not heard:
            raise EventLogError(NOT_HEARD)
        robot = heard[0]
    wanted = (key.subject, Level[key.level.upper()], key.revision)
    any_time = shared or not key.time_ms

    def matches(record: LoggedRecord) -> bool:
        message = record.value
        if not hasattr(message, 'revision'):
            return False
        # A decision shares its revision with its expiries, which only the time tells apart.
        is_expiry = message.revision > 0 and message.status == Status.UNDECIDED
        in_time = (any_time and not is_expiry) or _is_at(record, key.time_ms)
        return in_time and (message.subject, message.level, message.revision) == wanted

    with suppress(NotRecordedError):
        return await newest(reader, robot, 'decisions', matches, key.time_ms / MS_PER_S + WRITTEN_S)
    # The time is unknown or simulated, or the clocks differ.
    return await newest(reader, robot, 'decisions', matches)


def _is_at(record: LoggedRecord, time_ms: int) -> bool:
    """Return whether a record of `decisions` has this time, as its own or as its stamp."""
    times_ms = (record.time_s * MS_PER_S, _stamp_ns(record.value) / 1e6)
    return any(abs(each - time_ms) < 2.0 for each in times_ms)


async def _recorded(
    reader: EventLogReader, heard: Sequence[str], robot: str, key: DecisionId, line: DecisionLine
) -> tuple[EvidenceRecord, float]:
    """Return a robot's record of a decision's evidence, and its time."""
    # Without a time, the question is about the present answer, which may have returned since.
    is_reached = _reached(line, takes_returns=line.returned or not key.time_ms)
    if not key.time_ms:
        last = await reader.newest_with_key(robot, 'evidence', as_key(line.subject))
        # Search instead if that record is of a newer decision, or the index does not have it.
        if last is not None and is_reached(last.value):
            with suppress(NotRecordedError):
                return _explaining(last, line)
    search = partial(_search, reader, robot, line, is_reached)
    if line.level == 'fused':
        # An answer whose confidence has only drifted has the record of an earlier revision.
        time_s = (await _logged(reader, heard, key)).time_s
        return await search(time_s + WRITTEN_S, time_s + LAG_S)
    time_s = key.time_ms / MS_PER_S
    with suppress(NotRecordedError):
        return await search(time_s + WRITTEN_S, time_s + LAG_S if line.returned else math.inf)
    return await search(None, math.inf)


async def _search(
    reader: EventLogReader,
    robot: str,
    line: DecisionLine,
    is_reached: Callable[[Any], bool],
    before_s: float | None,
    latest_s: float,
) -> tuple[EvidenceRecord, float]:
    found = await newest(
        reader, robot, 'evidence', lambda x: x.time_s <= latest_s and is_reached(x.value), before_s
    )
    return _explaining(found, line)


def _explaining(found: LoggedRecord, line: DecisionLine) -> tuple[EvidenceRecord, float]:
    """Return the evidence in a record and its time; raise if it is not that of a decision."""
    try:
        record = msgspec.convert(found.value, EvidenceRecord)
    except msgspec.ValidationError as error:
        raise EventLogError(f'evidence record {found.offset} is invalid: {error}') from None
    if not _explains(record, line):
        raise NotRecordedError("the stream 'evidence' has no matching record")
    return record, found.time_s


def _explains(record: EvidenceRecord, line: DecisionLine) -> bool:
    if (record.subject, record.index) != (line.subject, line.index):
        return False
    # Other robots than its voters may bring a decision back.
    if not record.returned and (line.returned or record.voters != line.voters):
        return False
    if parse_estimates(line.choice):
        # The numbers and the status of an answer change within its revision.
        return record.revision == line.revision
    is_same = (record.choice, record.status.name) == (line.choice, line.status)
    return is_same and (record.revision == line.revision or line.level == 'fused')


def _reached(line: DecisionLine, *, takes_returns: bool) -> Callable[[Any], bool]:
    """Return a test for the record at which a backward search ends, with or without success."""
    level = Level[line.level.upper()]

    def is_reached(fields: Any) -> bool:
        # Programs can append anything to a stream.
        try:
            if fields['level'] != level:
                return False
            if fields.get('returned') and level is not Level.FUSED:
                # A return is written later, so it says nothing about the order of the others.
                given = fields['subject'], fields['revision'], fields['index']
                return takes_returns and given == (line.subject, line.revision, line.index)
            if level is Level.COMMITTED:
                return bool(fields['index'] <= line.index)
            return bool(fields['subject'] == line.subject and fields['revision'] <= line.revision)
        except (KeyError, TypeError):
            return False

    return is_reached


def _stamp_ns(message: Any) -> int:
    return int(message.stamp.sec * SECOND + message.stamp.nanosec)
