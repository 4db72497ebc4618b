"""The answers for the first screen, with what each robot sees and why an answer may be outdated."""

from __future__ import annotations

from swarm_consensus.views.evidence.doubts import answer_doubts
from swarm_consensus.views.evidence.lists import Row, answer_row, current_beliefs, timeline_rows
from swarm_consensus.views.values import SubjectView, SwarmView

CARD_ROBOTS_MAX = 4


def current_answers(view: SwarmView, count: int) -> Row:
    """Return the first `count` subjects, their total number, and the detectors."""
    doubts = answer_doubts(view)
    subjects = list(view.subjects)
    if len(subjects) > count:
        # Disagreement must not be cut off. A complete list keeps its order, so that cards stay put.
        subjects.sort(key=lambda x: (x.at_one, not any(belief.apart for belief in x.beliefs)))
    rows = [
        answer_row(subject, view, doubts[subject.subject])
        | {
            'known_s': _known_since_s(subject, view),
            'sightings': current_beliefs(subject)['beliefs'],
            'timelines': timeline_rows(subject, CARD_ROBOTS_MAX),
            'unseen': subject.zone.unseen_text if subject.zone else None,
        }
        for subject in subjects[:count]
    ]
    return {'subjects': rows, 'total': len(subjects), 'detectors': view.detectors}


def _known_since_s(subject: SubjectView, view: SwarmView) -> float | None:
    """Return when a robot learned of a proposed value, which has no evidence to give it an age."""
    answer = subject.answer
    if answer is None or not answer.proposed:
        return None
    wanted = (subject.subject, answer.level, answer.revision)
    lines = (x for x in reversed(view.decisions) if (x.subject, x.level, x.revision) == wanted)
    return next((round(line.time_ns / 1e9, 3) for line in lines), None)
