"""Explains a decision from the evidence that was recorded with it, never from current beliefs."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from swarm_consensus.core.base.confidence import format_confidence_percent
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.fusion.rules import design_effect
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.types import Gossip
from swarm_consensus.features.event_log.protocol.evidence import EvidenceRecord, VoteRecord
from swarm_consensus.views.evidence.decision_lookup import (
    FoundEvidence,
    find_decision,
    find_evidence,
    has_evidence,
    heard_robots,
)
from swarm_consensus.views.evidence.explanation import (
    EvidenceQuality,
    Explanation,
    PolicyCheck,
    RecordOrigin,
    Stance,
    Testimony,
    in_order,
    names_text,
    quoted,
    robots_text,
    tally,
)
from swarm_consensus.views.evidence.ids import DecisionId
from swarm_consensus.views.evidence.measurements import (
    NUMBER_FUSIONS,
    estimate_sentence,
    measurement_tally,
    measurement_testimony,
    tolerance_checks,
)
from swarm_consensus.views.history.reader import EventLogError, EventLogReader
from swarm_consensus.views.values import DecisionLine, SwarmView

LISTED_MAX = 10
LEVELS = {
    'committed': 'committed: a majority stored it in the log',
    'agreed': 'agreed: all robots counted the same ballots; tolerating faults may raise the quorum',
    'fused': "fused: one robot's answer; others may have another one",
}
FUSIONS = {
    'log_linear': 'log_linear: the product of the beliefs',
    'linear': 'linear: the mean of the beliefs',
    'median': 'median: the median of the beliefs',
    ANY: 'any: sightings add up, and a robot that sees nothing does not outweigh them',
    'trimmed_mean': 'trimmed_mean: the mean of the beliefs without the extreme ones',
    'plurality': 'plurality: one vote for each robot',
    'weighted_plurality': 'weighted_plurality: one vote for each robot, by its weight',
}


async def explain_decision(reader: EventLogReader, view: SwarmView, key: DecisionId) -> Explanation:
    """Look up a decision and its evidence, and explain it."""
    try:
        line = await find_decision(reader, view, key)
    except EventLogError as error:
        sentence = 'This decision is not among the newest, and was not found in the event log.'
        return Explanation(
            key.subject, sentence, EvidenceQuality.UNAVAILABLE, f'{key.robot}: {error}.'
        )
    explanation = await explain_line(reader, heard_robots(view), key, line)
    # It is usual that most robots do not see a zone.
    has_zone = any(each.zone for each in view.subjects if each.subject == key.subject)
    return replace(explanation, missing=()) if has_zone else explanation


async def explain_line(
    reader: EventLogReader, heard: Sequence[str], key: DecisionId, line: DecisionLine
) -> Explanation:
    """Look up the evidence of a known decision at the robots that are heard, and explain it."""
    if line.expired:
        return _expiry(line)
    if not has_evidence(line):
        return _without_beliefs(line)
    return with_evidence(line, await find_evidence(reader, heard, key, line))


def _base(line: DecisionLine, sentence: str, quality: EvidenceQuality, note: str) -> Explanation:
    place = f'{line.revision}, log entry {line.index}' if line.index else f'{line.revision or ""}'
    facts = (
        ('Level', LEVELS[line.level] if line.revision else line.level),
        ('Fused by' if line.level == 'fused' else 'Proposed by', line.proposer),
        ('Revision', place),
        ('Remark', line.reason if line.revision and not line.expired else ''),
    )
    title = f'{line.subject}: {line.choice or ("a value" if line.revision else "no answer")}'
    return Explanation(title, sentence, quality, note, line.status, line.time_ns / 1e9, facts=facts)


def _expiry(line: DecisionLine) -> Explanation:
    sentence = (
        f'Revision {line.revision} of {line.subject} went out of force on '
        f'{names_text(line.known_by)}: {line.reason}.'
    )
    note = 'It returns when the beliefs support it again. Robots record them only with an answer.'
    base = _base(line, sentence, EvidenceQuality.NONE, note)
    return replace(base, title=f'{line.subject}: no answer', settled=True, unanswered=line.subject)


def _without_beliefs(line: DecisionLine) -> Explanation:
    if line.revision:
        what = quoted(line.choice) if line.choice else 'A value'
        sentence = f'{what} was proposed for {line.subject} through {line.proposer}, and stored.'
        note = "A program or a person proposed this value; no robot's belief was weighed."
    else:
        sentence = f'{names_text(line.known_by)} got no answer on {line.subject}: {line.reason}.'
        note = 'Robots record beliefs only with an answer.'
    base = _base(line, sentence, EvidenceQuality.NONE, note)
    return replace(base, settled=True, unanswered='' if line.revision else line.subject)


def with_evidence(line: DecisionLine, found: FoundEvidence) -> Explanation:
    """Return the explanation of a decision that was made from beliefs."""
    record = found.record
    if record is None:
        voters = names_text(line.voters) or 'the robots'
        source = 'votes' if line.level == 'agreed' else 'evidence'
        sentence = f'{_result(line)}, from the {source} of {voters}.'
        note = _problems(found.problems) or 'No robot is heard.'
        if line.level == 'agreed' and line.proposer:
            note = f'The value was proposed, and proposals leave no record. {note}'
        return _base(line, sentence, EvidenceQuality.UNAVAILABLE, note)
    present_choice = line.choice
    if record.returned:
        line = replace(line, voters=record.voters, confidence=record.confidence)
    if line.numbers:
        # The record explains the revision, not what newer measurements have made of it.
        line = replace(line, choice=record.choice, status=record.status.name)
    # A ballot of the level agreed may hold a belief that did not count.
    votes = [each for each in record.votes if each.robot in line.voters or not line.voters]
    quantities = () if record.policy is None else record.policy.numbers
    other_stance = Stance.ELSEWHERE if _has_own_places(record) else Stance.DISSENTS
    testimonies = in_order(
        [_testimony(vote, line.choice, other_stance) for vote in votes if vote.probabilities]
        + [measurement_testimony(vote, quantities, line.numbers) for vote in votes if vote.measured]
    )
    doubts = list(_doubts(line, record, found.problems, {each.robot for each in testimonies}))
    count = record.robots or len(line.voters)
    sentence = f'{_result(line)}, from the evidence of {robots_text(count)}.'
    if testimonies and len(testimonies) == count:
        roughly = 'as far as it is recorded, ' if doubts else ''
        clause = measurement_tally(testimonies) if quantities else tally(testimonies, 'favoured')
        sentence = f'{_result(line)}: {roughly}{clause}.'
    quality = EvidenceQuality.APPROXIMATE if doubts else EvidenceQuality.EXACT
    note = ' '.join(doubts) or (
        f'These are the {_evidence_word(line)} that counted, recorded by {record.robot}.'
    )
    if record.returned:
        note += ' They have brought the decision back, after it had expired or was withdrawn.'
    if present_choice != line.choice:
        note += f' Programs got {present_choice}, which also allows for changes since.'
    base = _base(line, sentence, quality, note)
    absent = names_text(record.missing, record.missing_count, LISTED_MAX)
    return replace(
        base,
        testimonies=testimonies,
        missing=(f'No evidence from {absent} was counted.',) if absent else (),
        checks=_checks(line, record, count),
        facts=(*_policy_facts(record), *base.facts),
        settled=not found.problems,
        origin=None if quantities else RecordOrigin(line.subject, record.robot, found.time_s),
    )


def _evidence_word(line: DecisionLine) -> str:
    return 'measurements' if line.numbers else 'beliefs'


def _result(line: DecisionLine) -> str:
    who = line.proposer if line.level == 'fused' else 'The swarm'
    if line.numbers:
        return estimate_sentence(who, line)
    choice = quoted(line.choice)
    sure = format_confidence_percent(line.confidence)
    if line.status == 'LOW_CONFIDENCE':
        return f'{who} took {choice} as the best guess for {line.subject}, only {sure} sure'
    if line.status == 'NOT_ROBUST':
        return f'{who} found {choice} for {line.subject}, {sure} sure if no robot lied'
    return f'{who} decided on {choice} for {line.subject}, {sure} sure'


def _problems(problems: Mapping[str, str]) -> str:
    robots = defaultdict(list)
    for robot, problem in problems.items():
        robots[problem].append(robot)
    return ' '.join([f'{names_text(names)}: {problem}.' for problem, names in robots.items()])


def _doubts(
    line: DecisionLine, record: EvidenceRecord, problems: Mapping[str, str], shown: set[str]
) -> Iterator[str]:
    """Yield a sentence for each way in which a record may differ from what was counted."""
    evidence = _evidence_word(line)
    if not record.exact:
        yield (
            f'These are the {evidence} as {record.robot} had heard them; {line.proposer} may have '
            'used older or newer ones.'
        )
        if line.proposer in problems:
            yield f'Only {line.proposer} has the exact ones, but {problems[line.proposer]}.'
    if record.revision != line.revision:
        yield (
            f'These are the beliefs of revision {record.revision}, which was '
            f'{format_confidence_percent(record.confidence)} sure. A fused answer is recorded '
            'only when its choice, status or voters change.'
        )
    if record.summarized:
        yield (
            'With this many labels, robots send only their likeliest ones. Other labels are left '
            'out here, and the confidence may be lower than that of the full beliefs.'
        )
    if line.level == 'agreed' and line.proposer:
        yield 'A robot that proposed a value counted with its proposal instead of its belief.'
    if not line.voters:
        yield f'The robots exchange only pooled {evidence}, so {record.robot} knows only its own.'
    elif unknown := sorted({*line.voters} - shown):
        yield f'There is no record for {names_text(unknown)}.'


def _has_own_places(record: EvidenceRecord) -> bool:
    return record.policy is not None and record.policy.fusion == ANY


def _testimony(vote: VoteRecord, choice: str, other_stance: Stance) -> Testimony:
    (label, best), *rest = sorted(vote.probabilities.items(), key=lambda x: (-x[1], x[0] != choice))
    stance = Stance.AGREES if label == choice else other_stance
    if label == choice and rest and rest[0][1] == best:
        stance = Stance.UNSURE
    details = [f'{name} {format_confidence_percent(probability)}' for name, probability in rest]
    if vote.weight != 1:
        details.append(f'weight {vote.weight:g}')
    return Testimony(
        vote.robot, stance, label, best, format_confidence_percent(best), ', '.join(details)
    )


def _checks(line: DecisionLine, record: EvidenceRecord, count: int) -> tuple[PolicyCheck, ...]:
    policy = record.policy
    if policy is None:
        return ()
    # The record has the confidence in full precision.
    confidence = record.confidence if record.revision == line.revision else line.confidence
    is_sure = PolicyCheck(
        'Confidence',
        f'{100 * policy.confidence:g} %',
        format_confidence_percent(confidence),
        confidence >= policy.confidence,
    )
    # A fused subject stays open, so its latency is not the time that an answer took.
    took = '' if line.level == 'fused' or record.returned else f'{line.latency_s:.2f} s'
    # The robots give no other answer of that rule without a quorum.
    is_sighting = _has_own_places(record) and count < policy.quorum
    demanded = 'one sure sighting' if is_sighting else robots_text(policy.quorum)
    return (
        *(tolerance_checks(policy.numbers, line.numbers) if policy.numbers else [is_sure]),
        PolicyCheck('Quorum', demanded, robots_text(count), is_sighting or count >= policy.quorum),
        PolicyCheck('Deadline', f'{policy.deadline:g} s', took),
    )


def _policy_facts(record: EvidenceRecord) -> Iterator[tuple[str, str]]:
    policy = record.policy
    if policy is None:
        yield (
            'Policy',
            f'The policy and the missing robots are unknown: {record.robot} ran an older release.',
        )
        return
    yield 'Policy', f'that of {record.robot} at the time'
    yield (
        'Fusion',
        (NUMBER_FUSIONS if policy.numbers else FUSIONS).get(policy.fusion, policy.fusion),
    )
    count = record.robots or len(record.voters)
    is_product = policy.fusion == 'log_linear' and policy.gossip is not Gossip.ROBUST
    if policy.correlation and policy.numbers and policy.fusion != 'linear':
        yield 'Correlation', f'{policy.correlation:g} of the variance is common to all robots'
    elif policy.correlation and is_product and count > 1:
        worth = count / design_effect(count, policy.correlation)
        yield 'Correlation', f'{policy.correlation:g}: {count} beliefs counted as {worth:.3g}'
    if policy.gossip is not Gossip.EXACT:
        yield 'Gossip', policy.gossip.value
    if policy.half_life:
        yield 'Half-life', f'{policy.half_life:g} s: older beliefs counted less'
