"""The records of the streams `evidence` and `mission_steps`, as JSON (docs/event-log.md)."""

from __future__ import annotations

import math
from typing import Any

import msgspec

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decisions.types import Decision, Level, Status, Vote
from swarm_consensus.features.event_log.messages import EvidenceNotification, StepsNotification
from swarm_consensus.features.event_log.protocol.records import Channel, NewRecord, RecordAppend
from swarm_consensus.features.missions.engine.texts import describe
from swarm_consensus.features.missions.protocol.events import Event

EVIDENCE = Channel('/evidence', 'json')
STEPS = Channel('/mission_steps', 'json')
# A model may have a thousand labels; keep only this many of the likeliest, plus the choice.
LABELS_MAX = 3
# Exceeds the number of events in any run.
_RUN_NUMBERS = 1 << 20
# An event has at most one of these fields, which hold JSON.
_PAYLOADS = ('input', 'result', 'payload', 'value')


@value
class VoteRecord:
    """One robot's belief: probabilities by label, highest first."""

    robot: str
    weight: float
    probabilities: dict[str, float]


@value
class EvidenceRecord:
    """
    A decision as in msg/Decision.msg, and its evidence as in `EvidenceNotification`.

    :param robot: robot that wrote the record.
    """

    subject: str
    revision: int
    choice: str
    confidence: float
    level: Level
    status: Status
    index: int
    proposer: str
    voters: tuple[str, ...]
    robots: int
    reason: str
    robot: str = ''
    votes: tuple[VoteRecord, ...] = ()
    exact: bool = False


@value
class StepRecord:
    """
    A mission event as in msg/MissionEvent.msg, with its `StepsNotification` position.

    :param data: the event's full input, result or payload.
    """

    mission: str
    serial: int
    run: int
    number: int
    kind: str
    text: str
    data: Any = None


def without_votes(decision: Decision) -> EvidenceRecord:
    """Return the record of a decision whose evidence is unknown."""
    return EvidenceRecord(
        *(decision.subject, decision.revision, decision.choice, float(decision.confidence)),
        *(decision.level, decision.status, decision.index, decision.proposer),
        *(decision.voters, decision.robots, decision.reason),
    )


def evidence_append(news: EvidenceNotification, robot: str, time_ns: int) -> RecordAppend:
    """Return the append request that records a decision."""
    votes = tuple([_vote(each, news.labels, news.decision.choice) for each in news.votes])
    record = replace(without_votes(news.decision), robot=robot, votes=votes, exact=news.exact)
    return RecordAppend((NewRecord(msgspec.json.encode(record), EVIDENCE, published_ns=time_ns),))


def _vote(vote: Vote, labels: tuple[str, ...], choice: str) -> VoteRecord:
    top = max(vote.log_likelihood)
    odds = dict(zip(labels, [math.exp(each - top) for each in vote.log_likelihood], strict=True))
    total = sum(odds.values())
    likeliest = sorted(odds, key=odds.__getitem__, reverse=True)[:LABELS_MAX]
    kept = [*likeliest, *({choice} & odds.keys())]
    return VoteRecord(vote.robot, vote.weight, {x: round(odds[x] / total, 6) for x in kept})


def steps_append(news: StepsNotification, time_ns: int) -> RecordAppend:
    """Return an append for mission steps, numbered because a reboot repeats them."""
    records = []
    for number, recorded in enumerate(news.events, start=news.first):
        event = recorded.event
        step = StepRecord(
            *(news.mission, news.serial, news.run, number),
            *(type(event).__name__, describe(event), _data(event)),
        )
        records.append(NewRecord(msgspec.json.encode(step), STEPS, published_ns=time_ns))
    return RecordAppend(
        tuple(records), f'mission/{news.serial}', news.run * _RUN_NUMBERS + news.first
    )


def _data(event: Event) -> Any:
    data = b''.join([getattr(event, name, b'') for name in _PAYLOADS])
    try:
        return msgspec.json.decode(data or b'null')
    except (msgspec.DecodeError, ValueError, RecursionError):
        # Python accepts more than standard JSON, such as NaN.
        return data.decode(errors='replace')
