"""Explains an object of the map from the reports that a robot fused into it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import field
import math

import msgspec

from swarm_consensus.core.base.confidence import format_confidence_percent
from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.features.event_log.protocol.evidence import PROBABILITY_STEP
from swarm_consensus.views.evidence.explanation import (
    EvidenceQuality,
    Explanation,
    Stance,
    Testimony,
    in_order,
    names_text,
    quoted,
    tally,
)
from swarm_consensus.views.evidence.ids import answer_id
from swarm_consensus.views.evidence.search import newest
from swarm_consensus.views.history.reader import EventLogError, EventLogReader, LoggedRecord
from swarm_consensus.views.text import NO_ROBOT
from swarm_consensus.views.values import ObjectLine, SubjectView, SwarmView

RULE = (
    'A robot reports an object from a probability of 50 %. Reports whose places and labels fit are '
    'one object, which stays on the map until robots look at its place and do not find it.'
)
LIKELIEST = (
    'The likeliest one; it counts as decided from 80 %. Robots share their mistakes, so further '
    'reports add little; `correlation` of the `objects_subject` sets how much.'
)
EVENTS = {'appeared': 'appeared', 'changed': 'last changed', 'moved': 'last moved by 0.5 m'}


@value
class _Report:
    robot: str
    label: str
    probability: float
    position: Point3


@value
class _Record:
    """A record of the stream `objects`; older releases have no `reports`."""

    event: str
    probabilities: dict[str, float]
    level: Level
    status: Status
    voters: tuple[str, ...]
    position: Point3
    reports: tuple[_Report, ...] = ()
    denied_by: tuple[str, ...] = ()
    distrusted: dict[str, str] = field(default_factory=dict)


async def explain_object(reader: EventLogReader, view: SwarmView, name: str) -> Explanation:
    """Look up the newest record of an object, and explain it."""
    now = next((each for each in view.objects if each.id == name), None)

    def matches(record: LoggedRecord) -> bool:
        return isinstance(record.value, dict) and record.value.get('id') == name

    robot = view.to_ask
    if not robot:
        return _without_reports(name, now, NO_ROBOT)
    try:
        found = await newest(reader, robot, 'objects', matches)
        record = msgspec.convert(found.value, _Record)
    except (EventLogError, msgspec.ValidationError) as error:
        return _without_reports(name, now, f'{robot}: {error}.')
    if not record.reports:
        return _without_reports(
            name, now, f'{robot} ran an older release, which records no reports.'
        )
    return replace(_with_reports(name, now, robot, record, view), time_s=found.time_s)


def _without_reports(name: str, now: ObjectLine | None, note: str) -> Explanation:
    if now is None:
        return Explanation(name, f'{name} is not on the map.', EvidenceQuality.UNAVAILABLE, note)
    sentence = (
        f'{name} is on the map as {_label_text(now.label, now.probability)}, '
        f'from the reports of {names_text(now.voters)}.'
    )
    facts = (('Point3', _place(now.place_m)), ('Rule', RULE))
    return Explanation(
        _title(name, now.label), sentence, EvidenceQuality.UNAVAILABLE, note, facts=facts
    )


def _with_reports(
    name: str, now: ObjectLine | None, robot: str, record: _Record, view: SwarmView
) -> Explanation:
    label, probability = max(record.probabilities.items(), key=lambda x: x[1], default=('', 0.0))
    testimonies = in_order([_testimony(each, label, record.position) for each in record.reports])
    present = now is not None and record.event != 'gone'
    quality = EvidenceQuality.EXACT
    note = f'These are the reports that {robot} fused when the object '
    note += f'{EVENTS.get(record.event, EVENTS["changed"])}.'
    facts = [('Point3', _place(record.position)), ('Rule', RULE)]
    if now is None:
        note += ' It has left the map, or got another id.'
    elif not present or _has_changed(now, record, label, probability):
        quality = EvidenceQuality.APPROXIMATE
        note += ' The map has changed since.'
    if now is not None:
        current = f'{_label_text(now.label, now.probability)}, {_place(now.place_m)}'
        facts.insert(1, ('Now', current))
    sentence = (
        f'{name} {"is" if present and quality is EvidenceQuality.EXACT else "was"} on the map as '
        f'{_label_text(label, probability)}: {tally(testimonies, "reported")}.'
    )
    subject = _subject(view, name)
    if subject is not None:
        facts.append(('Label', f'Decided on the subject {subject.subject}.'))
    elif record.level is Level.FUSED:
        facts.append(('Label', LIKELIEST))
    else:
        facts.append(('Label', f'Decided on a subject of the level {record.level.name.lower()}.'))
    return Explanation(
        *(_title(name, label), sentence, quality, note, record.status.name),
        testimonies=testimonies,
        missing=tuple(_objections(record)),
        facts=tuple(facts),
        decision='' if subject is None else answer_id(subject, view.decisions),
    )


def _label_text(label: str, probability: float) -> str:
    return f'{quoted(label)}, {format_confidence_percent(probability)} sure'


def _has_changed(now: ObjectLine, record: _Record, label: str, probability: float) -> bool:
    drifted = abs(now.probability - probability) >= PROBABILITY_STEP
    return drifted or (now.label, now.voters) != (label, record.voters)


def _subject(view: SwarmView, name: str) -> SubjectView | None:
    """Return the subject that has decided an object's label (`objects_subject`)."""
    return next((x for x in view.subjects if x.answer and x.subject.endswith(f'/{name}')), None)


def _testimony(report: _Report, label: str, fused: Point3) -> Testimony:
    stance = Stance.AGREES if report.label == label else Stance.DISSENTS
    where = (
        f'at {_place(report.position)}, {math.dist(report.position, fused):.2f} m from the result'
    )
    sure = format_confidence_percent(report.probability)
    return Testimony(report.robot, stance, report.label, report.probability, sure, where)


def _objections(record: _Record) -> Iterator[str]:
    if record.denied_by:
        yield f'{names_text(record.denied_by)} looked at this place and did not find it.'
    for robot, reason in record.distrusted.items():
        yield f'The map leaves out reports of {robot}: {reason}.'


def _title(name: str, label: str) -> str:
    return f'{name}: {label}' if label else name


def _place(position: Point3) -> str:
    return f'({", ".join([f"{each:z.2f}" for each in position])}) m'
