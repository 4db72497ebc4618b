"""The result of a calibration as text."""

from __future__ import annotations

import math

from swarm_consensus.core.decide.values.types import Gossip
from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS
from swarm_consensus.inference.labels import abridged
from swarm_consensus.operations.calibration.answers import TeamAnswers
from swarm_consensus.operations.calibration.examples import FITTING_SHARE, UNKNOWN, Examples
from swarm_consensus.operations.calibration.guarantee import (
    right_at_least,
    things_needed,
    thresholds_from,
)
from swarm_consensus.operations.calibration.study import Study

_ROW = '{:<20}{:>11}{:>21}{:>21}{:>9}{:>9}'
# A confidence is never shown as 100%.
_STATED_MAX = 0.999


def robots_text(count: int) -> str:
    """Return a number of robots in words."""
    return '1 robot' if count == 1 else f'{count} robots'


def data_summary(examples: Examples) -> str:
    """Describe the things and their split."""
    return (
        f'{len(examples.truth)} things ({(examples.truth == UNKNOWN).sum()} unknown), each seen by '
        f'{robots_text(examples.views)}: {examples.is_fitting.sum()} for fitting, '
        f'{(~examples.is_fitting).sum()} held out.'
    )


def table_lines(study: Study) -> list[str]:
    """Return how many held-out things are decided, and how many of these are right."""

    def row(title: str, answers: TeamAnswers, threshold: float) -> str:
        decided = answers.decided(threshold)
        counted = study.requirement.counted(decided)
        return _ROW.format(
            title,
            f'{threshold:g}',
            _part(int(decided.is_known.sum()), int(answers.is_known.sum())),
            _part(int((~decided.is_known).sum()), int((~answers.is_known).sum())),
            _percent(min(counted.confidence.mean(), _STATED_MAX)) if len(counted) else '-',
            _percent(counted.is_right.mean()) if len(counted) else '-',
        )

    largest = max(study.teams)
    sizes = sorted({min(study.teams), largest})
    return [
        _ROW.format(
            'held out', 'confidence', 'known decided', 'unknown decided', 'stated', 'right'
        ),
        row(f'{robots_text(largest)}, before', study.before, study.target.policy.confidence),
        row('1 robot alone', study.single, study.threshold),
        *(row(robots_text(size), study.teams[size], study.threshold) for size in sizes),
    ]


def conclusion(study: Study) -> list[str]:
    """Return paragraphs that state the guarantee and its limits, or why there is none."""
    right = study.requirement.right
    if right is None:
        verdict = ['`confidence` stays as it is, with no guarantee. `--right 95%` chooses one.']
    elif study.confidence is None:
        verdict = [f'No `confidence` guarantees {100 * right:g}%. {_obstacle(study, right)}']
    else:
        verdict = _guarantee(study, right)
    if study.target.policy.labels == PRESENCE_LABELS:
        return [*_presence_mistakes(study), *verdict]
    return [_unknown_things(study), *_unmeasured_labels(study), *verdict]


def _unmeasured_labels(study: Study) -> list[str]:
    if not (labels := study.unmeasured_labels):
        return []
    return [
        f'No held-out example: {abridged(labels)}. The figures say nothing about things with such '
        'a label, which may all be decided wrongly. Add examples of them.'
    ]


def _presence_mistakes(study: Study) -> list[str]:
    """Count both kinds of mistake, because the share of right answers can hide the rarer one."""
    answers = study.teams[max(study.teams)]
    is_wrong = (answers.confidence >= study.threshold) & ~answers.is_right
    false_sightings, misses = (
        _part(int(is_wrong[study.truth == label].sum()), int((study.truth == label).sum()))
        for label in range(len(PRESENCE_LABELS))
    )
    paragraphs = [
        f'Missed: {misses} of the present things are DECIDED absent. False sightings: '
        f'{false_sightings} of the absent things are DECIDED present. The share of right answers '
        f'holds where {(study.truth == 1).mean():.0%} of the things are present.'
    ]
    if study.target.is_single_look and (robots := len(study.target.observers)) > 1:
        paragraphs.append(
            f'One camera may be alone in seeing a thing, so all figures are for one robot. '
            f'{robots} robots have up to {robots} times as many false sightings, and more if '
            'their weak sightings add up.'
        )
    if study.target.detects:
        paragraphs.append(
            'Each image counts as a scene that stays. Images say nothing about `absent_after`, or '
            'about how long a false all-clear lasts; a video with --truth does.'
        )
    return paragraphs


def _unknown_things(study: Study) -> str:
    share = 1.0 - study.single.is_known.mean()
    if not share:
        return 'No unknown thing was measured, so the figures hold only for known classes.'
    if study.requirement.known_only:
        return 'The share of right answers leaves out unknown things, even if they are decided.'
    return (
        f'A decided unknown thing counts as wrong, so the figures hold where {share:.0%} of the '
        'things are unknown. --known-only leaves them out.'
    )


def _guarantee(study: Study, right: float) -> list[str]:
    smallest = min(study.teams)
    largest = max(study.teams)
    teams = robots_text(largest)
    if smallest < largest:
        teams = f'any number of robots from {smallest} (the quorum) to {largest}'
    things = 'things like these'
    if unmeasured := study.unmeasured_labels:
        things += f', but not at those with the label {abridged(unmeasured)}'
    claim = (
        f'with `confidence: {study.confidence}`, at least {100 * right:g}% of the DECIDED answers '
        f'are right, for {teams} and one look each at {things}.'
    )
    if study.target.policy.gossip is Gossip.ROBUST:
        text = f'Estimate: {claim} It is no guarantee, because robust gossip depends on the links.'
    else:
        text = (
            f'Guarantee: {claim} At most {100 * study.requirement.risk:g}% of all samples of '
            'things lead to a false guarantee.'
        )
    if largest < len(study.target.observers):
        return [text, f'The data say nothing about more than {robots_text(largest)}.']
    return [text]


def _obstacle(study: Study, right: float) -> str:
    quorum = study.target.policy.quorum
    if max(study.teams) < quorum:
        return f'The views are too few: the quorum needs {quorum} of each thing.'
    risk = study.requirement.risk
    teams = [study.requirement.counted(team) for team in study.teams.values()]
    needed = things_needed(right, risk)
    if len(teams[0]) < needed:
        return (
            f'The things are too few: {len(teams[0])} are held out, and even a model without '
            f'mistakes needs {needed}, or {math.ceil(needed / (1 - FITTING_SHARE))} in all.'
        )

    def weakest_team(threshold: float) -> TeamAnswers:
        decided = (team.decided(threshold) for team in teams)
        return min(decided, key=lambda answers: right_at_least(answers, risk))

    thresholds = thresholds_from(study.target.confidence_min)
    best = max(thresholds, key=lambda threshold: right_at_least(weakest_team(threshold), risk))
    answers = weakest_team(best)
    if not answers.is_right.any():
        return 'The model is too poor: it decides nothing rightly. Check the order of the labels.'
    evidence = (
        f'the best evidence is at {best:g}, where {answers.is_right.sum()} of {len(answers)} '
        f'answers are right ({_percent(answers.is_right.mean())})'
    )
    if answers.is_right.mean() > right:
        return (
            f'The things are too few: {evidence}, which may be luck. Add things, or ask for less.'
        )
    return f'The model is too poor on these things: {evidence}. Improve it, or ask for less.'


def _part(count: int, total: int) -> str:
    return f'{count} of {total} ({100 * count // total}%)' if total else '-'


def _percent(share: float) -> str:
    """Round down, so that nothing looks more certain than it is."""
    return f'{math.floor(share * 1000) / 10:.1f}%'
