"""The searchable lists of the page of decisions: answers by subject, decisions and objects."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any, TypeVar

from swarm_consensus.core.base.confidence import format_confidence_percent
from swarm_consensus.views.answer_text import INTERVAL
from swarm_consensus.views.evidence.doubts import answer_doubts
from swarm_consensus.views.evidence.explanation import names_text, support_text
from swarm_consensus.views.evidence.ids import answer_id, decision_id
from swarm_consensus.views.timelines import spans_in_window
from swarm_consensus.views.values import (
    DecisionLine,
    ObjectLine,
    RobotDecision,
    SubjectView,
    SwarmView,
)

T = TypeVar('T')
Row = dict[str, Any]
# The first labels of a subject keep their colours in its time lines.
COLOURED_LABELS_MAX = 4


def decision_lists(view: SwarmView, search: str, count: int) -> dict[str, Row]:
    """
    Return the first `count` matching rows of each list, and how many match and exist.

    :param search: words that must all occur in a row, in any case.
    """
    words = search.casefold().split()

    def listed(
        items: Sequence[T], texts: Callable[[T], Iterable[str]], row: Callable[[T], Row]
    ) -> Row:
        found = [x for x in items if all(w in ' '.join(texts(x)).casefold() for w in words)]
        rows = [row(each) for each in found[:count]]
        return {'rows': rows, 'matching': len(found), 'total': len(items)}

    doubts = answer_doubts(view)
    # Disagreement must not be cut off.
    subjects = sorted(view.subjects, key=lambda each: each.at_one)
    return {
        'answers': listed(
            subjects, _answer_texts, lambda x: answer_row(x, view, doubts[x.subject])
        ),
        'decisions': listed(view.decisions[::-1], _decision_texts, _decision),
        'objects': listed(view.objects, lambda x: (x.id, x.label, *x.voters), _object),
    }


def current_beliefs(subject: SubjectView) -> Row:
    """Return each robot's likeliest label or measurement, and its answer if the answers differ."""
    beliefs = [
        {
            'robot': each.robot,
            'label': each.choice,
            'probability': round(each.confidence, 3) if each.probabilities else None,
            'sure': format_confidence_percent(each.confidence) if each.probabilities else '',
            'apart': each.apart,
            'old_s': None if each.fresh else round(each.age_s),
        }
        for each in subject.beliefs
    ]
    answers = [] if subject.at_one else [(x.robot, x.choice, x.status) for x in subject.answers]
    return {'subject': subject.subject, 'beliefs': beliefs, 'differing': answers}


def timeline_rows(subject: SubjectView, robots_max: int | None = None) -> Row:
    """Return the time line of the answer, and those of the robots that have changed most."""
    lines = {each.robot: spans_in_window(each) for each in subject.timelines}
    answer = lines.pop('', [])
    shown = sorted(lines, key=lambda robot: -len(lines[robot]))[:robots_max]
    return {
        'labels': subject.labels[:COLOURED_LABELS_MAX],
        'answer': answer,
        'robots': [{'robot': robot, 'spans': lines[robot]} for robot in shown],
        'left_out': len(lines) - len(shown),
    }


def _answer_texts(subject: SubjectView) -> tuple[str, ...]:
    x = subject.answer
    return (subject.subject, *(() if x is None else (x.choice, x.status, x.level, *x.voters)))


def _decision_texts(x: DecisionLine) -> tuple[str, ...]:
    return (x.subject, x.choice, x.status, x.level, x.reason, x.proposer, *x.voters)


def _sure(answer: DecisionLine | RobotDecision) -> str:
    """Return the confidence; that of a proposed value is a default and no measurement."""
    if answer.numbers:
        return INTERVAL
    has_beliefs = answer.voters or answer.level == 'fused'
    return format_confidence_percent(answer.confidence) if has_beliefs else 'proposed'


def answer_row(subject: SubjectView, view: SwarmView, doubt: str) -> Row:
    """Return the answer on a subject; `doubt` says why it may be outdated."""
    row: Row = {
        'subject': subject.subject,
        'id': answer_id(subject, view.decisions),
        'doubt': doubt,
        'at_one': subject.at_one,
        'beliefs': bool(subject.beliefs),
    }
    if (answer := subject.answer) is not None:
        row |= {
            'choice': answer.choice,
            'sure': '' if answer.expired else _sure(answer),
            'expired': answer.expired,
            'reason': answer.reason,
            'evidence': support_text(answer),
            'status': answer.status,
            'level': answer.level,
        }
    return row


def _decision(line: DecisionLine) -> Row:
    has_answer = line.revision and not line.expired
    is_report = line.expired or line.returned
    return {
        'id': decision_id(line),
        'time_s': round(line.time_ns / 1e9, 3),
        'subject': line.subject,
        'choice': line.choice,
        'sure': _sure(line) if has_answer else '',
        'status': line.status,
        'level': f'fused by {line.proposer}'
        if line.level == 'fused' and line.proposer
        else line.level,
        'expired': line.expired,
        'reason': 'in force again' if line.returned else line.reason,
        'robots': names_text(line.known_by if is_report else line.voters) or line.proposer,
    }


def _object(line: ObjectLine) -> Row:
    return {
        'id': line.id,
        'label': line.label,
        'sure': format_confidence_percent(line.probability),
        'place': [round(each, 1) for each in line.place_m[:2]],
        'robots': names_text(line.voters),
    }
