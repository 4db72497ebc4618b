"""Decisions, with their level and evidence, and the leader."""

from __future__ import annotations

import time
from typing import Annotated

from msgspec import Meta, Struct

from swarm_consensus.core.client.decision_watch.changes import has_support_age
from swarm_consensus.core.client.values import Decision
from swarm_consensus.core.decide.values.types import ANY_REVISION, Level
from swarm_consensus.features.fleet.dispatch.documents import (
    InputDocument,
    MayBeStale,
    OptionalName,
    about,
)
from swarm_consensus.views.decision_log import line_of
from swarm_consensus.views.evidence.decision_lookup import heard_robots
from swarm_consensus.views.evidence.decisions import explain_line
from swarm_consensus.views.evidence.explanation import EvidenceQuality
from swarm_consensus.views.evidence.ids import DecisionId
from swarm_consensus.views.history.reader import EventLogReader
from swarm_consensus.views.http.backend import SWARM_TIMEOUT_S
from swarm_consensus.views.http.call import KEY_HEADER, AllowStale, ApiCall, LongName, RobotToAsk
from swarm_consensus.views.http.operation import operation
from swarm_consensus.views.http.problems import not_found

_Base64 = Annotated[bytes, about('Further bytes, in base64.')]
_Revision = Annotated[int, Meta(ge=0, le=2**31 - 1)]


class ProposalInput(InputDocument):
    """A value for a subject."""

    choice: LongName
    value: _Base64 = b''
    expected_revision: Annotated[_Revision | None, about('A precondition; 0: undecided.')] = None


class BeliefDocument(Struct):
    """The label that one robot found most likely."""

    robot: str
    label: str
    probability: float


class MeasurementDocument(Struct):
    """One number that one robot measured."""

    robot: str
    name: str
    value: float
    deviation: Annotated[float, about('The standard deviation of its error.')]


class EstimateDocument(Struct):
    """The answer for one number. Its interval holds the true value with a probability of 95 %."""

    value: float
    margin: Annotated[float, about('The distance from `value` to `low` and to `high`.')]
    low: float
    high: float


class EvidenceDocument(Struct):
    """The beliefs behind a decision. A proposed value has the quality `none`."""

    quality: EvidenceQuality
    summary: str
    note: Annotated[str, about('Their source, or why they are approximate or unavailable.')]
    beliefs: list[BeliefDocument]
    measurements: Annotated[list[MeasurementDocument], about('For numbers, instead of `beliefs`.')]


class DecisionDocument(Struct):
    """The answer of the swarm about a subject."""

    subject: str
    choice: str
    value: _Base64
    revision: int
    level: Annotated[str, about('Its guarantee: fused, agreed or committed.')]
    status: Annotated[str, about('DECIDED if the policy is met; otherwise see `reason`.')]
    reason: str
    confidence: Annotated[float, about('The probability of the label; for numbers always 0.95.')]
    numbers: Annotated[dict[str, EstimateDocument], about('For a subject of numbers, by name.')]
    index: Annotated[int, about('Its log index; 0 unless it is committed.')]
    proposer: str
    voters: tuple[str, ...]
    evidence: EvidenceDocument
    may_be_stale: MayBeStale
    oldest_age_s: Annotated[
        float | None,
        about('Age of the evidence that last supported it; null if unknown, or if it is proposed.'),
    ]
    expired: Annotated[bool, about('Whether it is UNDECIDED because that evidence is too old.')]


class TransferInput(InputDocument):
    """The next leader."""

    target: Annotated[OptionalName, about('A voter. Empty: the fittest one.')] = ''


class LeaderDocument(Struct):
    """The robot that leads."""

    leader: str


@operation('GET', '/decisions/{subject}', 'read_decisions:{subject}')
async def get_decision(
    call: ApiCall, subject: LongName, stale: AllowStale = False
) -> DecisionDocument:
    """Read the current decision on a subject. A fused one is always that of one robot."""
    robot = await call.swarm.connect()
    reading = await robot.ask(
        lambda client: client.read(subject, linearizable=not stale, timeout=SWARM_TIMEOUT_S)
    )
    if reading.decision is None:
        raise not_found(f"decision on '{subject}'", stale)
    return await _document(call, robot.robot, reading.decision, stale)


@operation('POST', '/decisions/{subject}', 'propose:{subject}', takes_key=True)
async def propose(
    call: ApiCall, subject: LongName, body: ProposalInput, robot: RobotToAsk = ''
) -> DecisionDocument:
    """Propose a value. At the level agreed, a retry is safe only with `expected_revision`."""
    revision = ANY_REVISION if body.expected_revision is None else body.expected_revision
    session = await call.swarm.connect(changes=True, robot=robot)
    decision = await session.ask(
        lambda client: client.propose(
            subject,
            body.choice,
            body.value,
            expected_revision=revision,
            timeout=SWARM_TIMEOUT_S,
            request_id=call.request_id,
        )
    )
    # A retry gets its first result, even if there is a newer decision.
    return await _document(call, session.robot, decision, stale=KEY_HEADER in call.request.headers)


@operation('POST', '/leader', 'transfer_leadership')
async def transfer_leadership(call: ApiCall, body: TransferInput) -> LeaderDocument:
    """Transfer the leadership to another robot."""
    outcome = await call.swarm.change(
        lambda client: client.transfer_leadership(body.target, timeout=SWARM_TIMEOUT_S)
    )
    return LeaderDocument(outcome.leader)


def estimates_of(decision: Decision) -> dict[str, EstimateDocument]:
    """Return the numbers of a decision, by name."""
    return {
        name: EstimateDocument(number.value, number.margin, number.low, number.high)
        for name, number in decision.numbers.items()
    }


async def _document(call: ApiCall, robot: str, decision: Decision, stale: bool) -> DecisionDocument:
    answered_s = time.monotonic()
    line = line_of(decision, decision.stamp_ns, {robot})
    # `stamp_ns` is the time of the read, not of the decision, so the key has no time.
    key = DecisionId(0, robot, line.level, line.revision, line.subject)
    heard = heard_robots(await call.swarm.view())
    reader = EventLogReader(call.swarm.context.read_stream)
    found = await explain_line(reader, heard, key, line)
    beliefs = [
        BeliefDocument(testimony.robot, testimony.label, testimony.probability)
        for testimony in found.testimonies
        if testimony.probability is not None
    ]
    measurements = [
        MeasurementDocument(testimony.robot, number.name, number.value, number.deviation)
        for testimony in found.testimonies
        for number in testimony.measured
    ]
    # The search for the evidence may take seconds.
    age_s = decision.oldest_age_s + time.monotonic() - answered_s
    return DecisionDocument(
        subject=line.subject,
        choice=line.choice,
        value=decision.value,
        revision=line.revision,
        level=line.level,
        status=line.status,
        reason=line.reason,
        confidence=line.confidence,
        numbers=estimates_of(decision),
        index=line.index,
        proposer=line.proposer,
        voters=line.voters,
        evidence=EvidenceDocument(found.quality, found.sentence, found.note, beliefs, measurements),
        may_be_stale=stale or decision.level is Level.FUSED,
        oldest_age_s=age_s if has_support_age(decision) else None,
        expired=decision.expired,
    )
