"""The JSON records for the runtime's outputs, such as evidence and steps (docs/event-log.md)."""

from __future__ import annotations

import math

import msgspec

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.fusion.summary import BEST_LABELS, WHOLE_LABELS_MAX
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.decide.values.estimates import Quantity, measured_pairs
from swarm_consensus.core.decide.values.types import Decision, Level, Vote
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.features.event_log.messages import EvidenceNotification, JsonRecords, StepBatch
from swarm_consensus.features.event_log.protocol.evidence import (
    EvidenceRecord,
    MeasuredNumber,
    PolicyRecord,
    VoteRecord,
)
from swarm_consensus.features.event_log.protocol.records import (
    Channel,
    NewRecord,
    RecordAppend,
    as_key,
)

EVIDENCE = Channel('/evidence', 'json')
STEPS = Channel('/mission_steps', 'json')
# A model may have a thousand labels; keep only this many of the likeliest, plus the choice.
LABELS_MAX = 3
# Further robots without evidence are only counted.
MISSING_MAX = 10
# Exceeds the number of events in any run.
_RUN_NUMBERS = 1 << 20


def without_votes(decision: Decision) -> EvidenceRecord:
    """Return the record of a decision whose evidence is unknown."""
    return EvidenceRecord(
        *(decision.subject, decision.revision, decision.choice, float(decision.confidence)),
        *(decision.level, decision.status, decision.index, decision.proposer),
        *(decision.voters, decision.robots, decision.reason),
    )


def evidence_append(
    news: EvidenceNotification, config: RuntimeConfig, time_ns: int
) -> RecordAppend:
    """Return the append request that records a decision."""
    decision = news.decision
    policy = news.tuned_policy or Policies(config.policies).find(decision.subject)
    assert policy is not None
    # With averaging, only the number of voters is known.
    missing = sorted({*config.robots} - {*decision.voters}) if decision.voters else []
    # The ballots of the level agreed hold whole beliefs.
    summarized = len(news.labels) > WHOLE_LABELS_MAX and decision.level is not Level.AGREED
    if policy.numbers:
        votes = [_measurement(vote, policy.numbers) for vote in news.votes]
    else:
        votes = [_vote(vote, news.labels, decision.choice, summarized) for vote in news.votes]
    record = replace(
        without_votes(decision),
        robot=config.robot,
        votes=tuple(votes),
        summarized=summarized,
        exact=news.exact,
        returned=news.is_return,
        policy=PolicyRecord(
            *(policy.fusion, policy.confidence, policy.quorum, policy.deadline_ns / 1e9),
            *(policy.gossip, policy.half_life_ns / 1e9),
            correlation=policy.correlation,
            numbers=policy.numbers,
        ),
        missing=tuple(missing[:MISSING_MAX]),
        missing_count=len(missing)
        if decision.voters
        else max(0, len(config.robots) - decision.robots),
    )
    key = as_key(decision.subject)
    return RecordAppend((NewRecord(msgspec.json.encode(record), EVIDENCE, key, time_ns),))


def _measurement(vote: Vote, quantities: tuple[Quantity, ...]) -> VoteRecord:
    pairs = zip(quantities, measured_pairs(vote.log_likelihood), strict=True)
    measured = tuple(MeasuredNumber(quantity.name, *pair) for quantity, pair in pairs)
    return VoteRecord(vote.robot, vote.weight, probabilities={}, measured=measured)


def _vote(vote: Vote, labels: tuple[str, ...], choice: str, summarized: bool) -> VoteRecord:
    top = max(vote.log_likelihood)
    odds = dict(zip(labels, [math.exp(each - top) for each in vote.log_likelihood], strict=True))
    total = sum(odds.values())
    ranked = sorted(odds, key=odds.__getitem__, reverse=True)
    # A summary spreads the rest evenly, which is not what the robot believed.
    exact = ranked[:BEST_LABELS] if summarized else ranked
    kept = [*ranked[:LABELS_MAX], *({choice} & {*exact})]
    return VoteRecord(vote.robot, vote.weight, {x: round(odds[x] / total, 6) for x in kept})


def steps_append(news: StepBatch, time_ns: int) -> RecordAppend:
    """Return an append for mission steps, numbered because a reboot repeats them."""
    records = [
        NewRecord(msgspec.json.encode(step), STEPS, published_ns=time_ns) for step in news.steps()
    ]
    return RecordAppend(
        tuple(records), f'mission/{news.serial}', news.run * _RUN_NUMBERS + news.first
    )


def json_append(news: JsonRecords, time_ns: int) -> RecordAppend:
    """Return the records that another feature has encoded."""
    channel = Channel(f'/{news.stream}', 'json')
    records = tuple(NewRecord(data, channel, '', time_ns) for data in news.records)
    return RecordAppend(records, news.producer, news.number)
