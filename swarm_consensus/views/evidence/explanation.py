"""The content of the sheet that explains a decision or an object, and its wording."""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum
import math

from swarm_consensus.core.base.values import value
from swarm_consensus.features.event_log.protocol.evidence import MeasuredNumber
from swarm_consensus.views.answer_text import age_text
from swarm_consensus.views.values import RobotDecision

NAMED_MAX = 3


class EvidenceQuality(Enum):
    """How close the shown evidence is to the evidence that was used."""

    EXACT = 'exact'
    APPROXIMATE = 'approximate'
    UNAVAILABLE = 'unavailable'
    # The answer does not rest on beliefs, or there is no answer.
    NONE = 'none'


class Stance(Enum):
    """A robot's report compared with the result, in the order of display."""

    DISSENTS = 'dissents'
    UNSURE = 'unsure'
    AGREES = 'agrees'
    # With `fusion: any`, a robot that saw nothing at its own place.
    ELSEWHERE = 'elsewhere'


@value
class Testimony:
    """
    The report of one robot.

    :param sure: `probability` as text.
    :param measured: its numbers, if it measured; `label` is then their text, without a probability.
    :param detail: its other labels, its weight or its position.
    """

    robot: str
    stance: Stance
    label: str
    probability: float | None
    sure: str
    detail: str
    measured: tuple[MeasuredNumber, ...] = ()


@value
class PolicyCheck:
    """One condition of a policy; `met` is None if it is not a threshold."""

    name: str
    demanded: str
    reached: str
    met: bool | None = None


@value
class RecordOrigin:
    """The robot that has recorded the evidence on a subject, and the time on its wall clock."""

    subject: str
    robot: str
    time_s: float


@value
class Explanation:
    """
    Why the swarm has an answer or an object.

    :param note: the source of the evidence, or why it is approximate or missing.
    :param time_s: time of the decision or record on the robot's clock; None if unknown.
    :param missing: sentences about robots whose report is absent or does not count.
    :param facts: names and texts that describe the rule.
    :param decision: id of the decision that gave an object its label.
    :param settled: whether asking again would give the same result.
    :param origin: the record of the beliefs, by which the robots find their images.
    :param unanswered: the subject if it has no answer, so that its present beliefs can be offered.
    """

    title: str
    sentence: str
    quality: EvidenceQuality
    note: str
    status: str = ''
    time_s: float | None = None
    testimonies: tuple[Testimony, ...] = ()
    missing: tuple[str, ...] = ()
    checks: tuple[PolicyCheck, ...] = ()
    facts: tuple[tuple[str, str], ...] = ()
    decision: str = ''
    settled: bool = False
    origin: RecordOrigin | None = None
    unanswered: str = ''


def support_text(answer: RobotDecision | None) -> str:
    """Return the age of an answer's evidence in whole seconds or more; '' if it needs none."""
    if answer is None or answer.proposed:
        return ''
    return age_text(None if answer.oldest_age_s is None else math.ceil(answer.oldest_age_s))


def quoted(label: str) -> str:
    """Return a label in quotation marks."""
    return f'“{label}”' if label else 'an unnamed label'


def robots_text(count: int) -> str:
    """Return a number of robots as text."""
    return '1 robot' if count == 1 else f'{count} robots'


def names_text(names: Sequence[str], count: int = 0, named_max: int = NAMED_MAX) -> str:
    """Return 'a, b and c', or 'a, b, c and 2 more'; `count` includes those that have no name."""
    parts = list(names[:named_max])
    if more := max(count, len(names)) - len(parts):
        parts.append(f'{more} more' if parts else robots_text(more))
    return ' and '.join(filter(None, [', '.join(parts[:-1]), *parts[-1:]]))


def in_order(testimonies: Sequence[Testimony]) -> tuple[Testimony, ...]:
    """Return the reports with the dissenting ones first."""
    return tuple(
        sorted(testimonies, key=lambda each: (list(Stance).index(each.stance), each.robot))
    )


def tally(testimonies: Sequence[Testimony], verb: str) -> str:
    """Return a clause such as '2 of 3 robots favoured it, and robot_3 favoured “dog”'."""
    count = len(testimonies)
    agreeing = [each.robot for each in testimonies if each.stance is Stance.AGREES]
    dissenting = [each for each in testimonies if each.stance is Stance.DISSENTS]
    if len(agreeing) == count == 1:
        return f'{agreeing[0]}, the only robot with evidence, {verb} it'
    if len(agreeing) == count:
        return f'{"both" if count == 2 else f"all {count}"} robots with evidence {verb} it'
    clause = f'{len(agreeing)} of {robots_text(count)} {verb} it'
    if not dissenting:
        return clause
    labels = {each.label for each in dissenting}
    other = quoted(*labels) if len(labels) == 1 else 'other labels'
    return f'{clause}, and {names_text([each.robot for each in dissenting])} {verb} {other}'
