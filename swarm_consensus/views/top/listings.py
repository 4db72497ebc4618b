"""The tables of `swarm top` as data, with the most important rows first."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
import math
from typing import NamedTuple

from rich.text import Text

from swarm_consensus.core.base.confidence import format_confidence
from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.health.finding import Severity
from swarm_consensus.views.activities import ActivityKind, RobotActivity, activities
from swarm_consensus.views.answer_text import INTERVAL
from swarm_consensus.views.detectors import DetectorRow, DetectorState
from swarm_consensus.views.evidence.explanation import support_text
from swarm_consensus.views.findings import alarm_lines, missing_diagnostics
from swarm_consensus.views.robot_reports import RobotDetails
from swarm_consensus.views.text import budget, network, plain, sight, styled
from swarm_consensus.views.values import (
    DecisionLine,
    LinkRow,
    MissionLine,
    ObjectLine,
    RobotRow,
    SubjectView,
    SwarmView,
    TaskLine,
)

_STYLES = {'alive': 'green', 'suspect': 'yellow', 'dead': 'red', 'left': 'dim', 'unknown': 'dim'}
# Ordered from worst to best.
_DETECTOR_STYLES = {
    DetectorState.FAILED: 'red',
    DetectorState.WARNING: 'yellow',
    DetectorState.WAITING: 'yellow',
    DetectorState.WORKING: 'green',
}
_ACTIVITY_STYLES = {
    ActivityKind.WORKING: 'bold',
    ActivityKind.HELD: 'red',
    ActivityKind.UNAVAILABLE: 'yellow',
}
_BAR = 12

# A `str` is untrusted and is sanitized when it is drawn; a `Text` comes from `styled`.
Cell = str | Text


class ListingRow(NamedTuple):
    """
    A row of a table.

    :param key: identifies the row from one snapshot to the next.
    :param cells: the content by column; a missing cell is empty.
    :param robots: the robots whose pages show the row.
    """

    key: str
    cells: dict[str, Cell]
    style: str = ''
    robots: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Listing:
    """
    A table.

    :param columns: the cells to show; rows may have more, which show when a row is opened.
    :param unlisted: the number of further rows that `rows` leaves out.
    """

    title: str
    columns: tuple[str, ...]
    rows: Sequence[ListingRow]
    unlisted: int = 0

    def showing(self, *columns: str) -> Listing:
        """Return the table with other columns."""
        return replace(self, columns=columns)


def cell_text(cell: Cell) -> Text:
    """Return a cell as sanitized text."""
    return styled(cell) if isinstance(cell, str) else cell


def robots(view: SwarmView) -> Listing:
    """Return the robots, by name."""
    doing = activities(view)
    rows = [_robot(row, doing[row.robot]) for row in view.robots]
    columns = 'robot', 'state', 'sees', 'part', 'role', 'quorum', 'term', 'commit', 'applied'
    return Listing('robots', (*columns, 'sends'), rows)


def _robot(row: RobotRow, activity: RobotActivity) -> ListingRow:
    state = row.state if row.heard or row.age_s < 0 else f'{row.state}, {row.age_s:.0f} s ago'
    if row.health:
        state += ', slow'
    if row.problem:
        state += ', no progress'
    cells: dict[str, Cell] = {
        'robot': styled(row.robot, 'bold' if row.role == 'leader' and row.heard else ''),
        'state': styled(state, 'red' if row.problem else _STYLES[row.state]),
        'doing': styled(activity.text, _ACTIVITY_STYLES.get(activity.kind, '')),
        'why': activity.reason,
        'battery': '' if activity.battery is None else f'{100 * activity.battery:.0f} %',
        'sees': sight(row),
        'part': row.part,
        'role': row.role.replace('_', '-'),
    }
    if row.age_s >= 0:
        cells |= {
            'quorum': 'yes' if row.has_quorum else 'NO',
            'term': str(row.term),
            'commit': str(row.commit_index),
            'applied': str(row.applied_index),
            # This cell shrinks in favour of the others and never wraps.
            'sends': Text(plain(budget(row)), no_wrap=True, overflow='ellipsis'),
        }
    return ListingRow(row.robot, cells, '' if row.heard else 'dim', (row.robot,))


def links(found: Iterable[LinkRow]) -> Listing:
    """Return the measured links, in the given order."""
    rows = []
    for row in found:
        name = f'{row.robot}->{row.peer}'
        cells: dict[str, Cell] = {
            'link': name,
            'loss out': '-' if row.loss_out is None else f'{100 * row.loss_out:.0f} %',
            'loss in': '-' if row.loss_in is None else f'{100 * row.loss_in:.0f} %',
            'round trip': '-' if row.round_trip_s is None else f'{1e3 * row.round_trip_s:.1f} ms',
            'lag': '-' if row.lag is None else str(row.lag),
            'problem': row.problem and styled(row.problem, 'red'),
        }
        rows.append(ListingRow(name, cells, robots=(row.robot,)))
    return Listing('links', ('link', 'loss out', 'loss in', 'round trip', 'lag', 'problem'), rows)


def detectors(found: Iterable[DetectorRow]) -> Listing:
    """Return the detectors; those with problems come first."""
    rows, order = [], list(_DETECTOR_STYLES)
    for row in sorted(found, key=lambda row: order.index(row.state)):
        name, style = f'{row.robot}/{row.node}', _DETECTOR_STYLES[row.state]
        detects = styled(row.detections or '-', 'bold')
        if row.old_s is not None:
            detects = styled(f'{row.old_s:.0f} s ago: {row.detections}', 'dim')
        cells: dict[str, Cell] = {
            'detector': name,
            'model': row.model,
            'state': styled(row.state.value, style),
            'images/s': '-' if row.rate_hz is None else f'{row.rate_hz:g}',
            'detects': detects,
            'problem': styled(row.problem, style),
        }
        rows.append(ListingRow(name, cells, robots=(row.robot,)))
    columns = 'detector', 'model', 'state', 'images/s', 'detects', 'problem'
    return Listing('detectors', columns, rows)


def _answer(says: str, choice: Cell, share: float) -> dict[str, Cell]:
    bar = '\N{FULL BLOCK}' * round(max(0.0, min(1.0, share)) * _BAR)
    return {'says': says, 'answer': choice, 'p': format_confidence(share), '': bar}


def _estimate(choice: str) -> dict[str, Cell]:
    return {'says': 'the swarm', 'answer': styled(choice, 'bold'), '': INTERVAL}


def subjects(found: Iterable[SubjectView], repeat: bool = True) -> Listing:
    """
    Return the subjects, each with its beliefs below it.

    :param repeat: name the subject in every row, for tables that scroll or are filtered.
    """
    rows = []
    for each in found:
        answer = each.answer
        cells: dict[str, Cell] = {'says': 'the swarm', 'answer': styled('no answer', 'dim')}
        if answer is not None:
            status = answer.status if each.at_one else f'{answer.status}, NOT ALL THE SAME'
            cells = _answer('the swarm', styled(answer.choice, 'bold'), answer.confidence)
            if answer.numbers:
                cells = _estimate(answer.choice)
            if answer.proposed:
                cells['p'] = ''
            if answer.expired:
                cells = {'says': 'the swarm', 'answer': styled('expired', 'yellow')}
            color = 'green' if answer.status == 'DECIDED' else 'yellow'
            cells['evidence'] = support_text(answer)
            cells['level'] = answer.level
            cells['status'] = styled(status, color if each.at_one else 'red')
        rows.append(ListingRow(each.subject, {'subject': styled(each.subject, 'bold'), **cells}))
        subject: dict[str, Cell] = {'subject': each.subject if repeat else ''}
        if each.zone and each.zone.unseen:
            cells = subject | {'says': 'all cameras', 'answer': each.zone.unseen_text}
            rows.append(ListingRow(f'{each.subject} unseen', cells, 'yellow'))
        if each.together:
            best = max(range(len(each.together)), key=each.together.__getitem__)
            cells = subject | _answer('beliefs together', each.labels[best], each.together[best])
            rows.append(ListingRow(f'{each.subject} together', cells))
        for belief in each.beliefs:
            cells = subject | _answer(belief.robot, belief.choice, belief.confidence)
            if not belief.probabilities:
                cells = subject | {'says': belief.robot, 'answer': belief.choice}
            cells['status'] = f'{belief.age_s:.0f} s old{", DISAGREES" if belief.apart else ""}'
            style = 'yellow' if belief.apart else '' if belief.fresh else 'dim'
            key = f'{each.subject} of {belief.robot}'
            rows.append(ListingRow(key, cells, style, (belief.robot,)))
    return Listing(
        'subjects', ('subject', 'says', 'answer', 'p', '', 'level', 'status', 'evidence'), rows
    )


def decisions(found: Sequence[DecisionLine]) -> Listing:
    """Return the decisions, the newest first."""
    rows = []
    for line in reversed(found):
        good = line.status == 'DECIDED'
        has_beliefs = (bool(line.voters) or line.level == 'fused') and not line.numbers
        reason = f'{line.status}: {line.reason}' if line.reason and not good else line.status
        cells: dict[str, Cell] = {
            'time': f'{datetime.fromtimestamp(line.time_ns / 1e9):%H:%M:%S}',
            'subject': line.subject,
            'choice': styled(line.choice, 'bold'),
            'p': format_confidence(line.confidence) if line.choice and has_beliefs else '',
            'status': styled(reason, 'green' if good else 'yellow'),
            'voters': '' if line.expired else ', '.join(line.voters) or line.proposer,
            'known': f'by {len(line.known_by)}',
            'level': line.level,
            'index': str(line.index or ''),
        }
        rows.append(ListingRow(f'{line.subject} {line.time_ns} {line.index}', cells))
    columns = 'time', 'subject', 'choice', 'p', 'status', 'voters', 'known', 'level', 'index'
    return Listing('decisions', columns, rows)


def _places(line: TaskLine) -> str:
    if line.to_m is None:
        return line.location and f'at {line.location}'
    ends = (line.location, line.place_m), (line.destination, line.to_m)
    return 'from ' + ' to '.join(name or f'{at[0]:g}, {at[1]:g}' for name, at in ends)


def tasks(found: Iterable[TaskLine]) -> Listing:
    """Return the tasks, in the given order."""
    rows = [
        ListingRow(
            each.task,
            {
                'task': each.task,
                'status': each.status,
                'robots': ', '.join(each.robots),
                'reason': f'priority {each.priority}; ' * bool(each.priority)
                + '; '.join(
                    filter(None, dict.fromkeys((_places(each), each.load, each.why, each.reason)))
                ),
            },
            'dim' if each.ended else '',
            each.robots,
        )
        for each in found
    ]
    return Listing('tasks', ('task', 'status', 'robots', 'reason'), rows)


def missions(found: Iterable[MissionLine]) -> Listing:
    """Return the missions, in the given order."""
    rows = [
        ListingRow(
            each.mission,
            {
                'mission': each.mission,
                'code': each.name,
                'status': each.status,
                'worker': each.worker,
                'under way': '; '.join(each.under_way),
                'reason': each.reason,
            },
            'dim' if each.ended else '',
            (each.worker,),
        )
        for each in found
    ]
    return Listing('missions', ('mission', 'code', 'status', 'worker', 'under way', 'reason'), rows)


def objects(found: Iterable[ObjectLine]) -> Listing:
    """Return the objects that the robots know."""
    rows = []
    for each in found:
        speed = math.hypot(*each.velocity_mps)
        cells: dict[str, Cell] = {
            'object': each.id,
            'label': styled(each.label or '?', 'bold'),
            'p': format_confidence(each.probability),
            'x, y, z': ', '.join(f'{x:.2f}' for x in each.place_m),
            'm/s': f'{speed:.2f}' if speed else '',
            'seen by': ', '.join(each.voters),
        }
        rows.append(ListingRow(each.id, cells))
    return Listing('objects', ('object', 'label', 'p', 'x, y, z', 'm/s', 'seen by'), rows)


def warnings(details: RobotDetails) -> Listing:
    """Return the recent warnings of a robot's nodes."""
    rows = [
        ListingRow(
            each.text,
            {
                'last': f'{each.last_age_s:.0f} s ago',
                'level': each.severity.value,
                'node': each.node,
                'message': each.text,
            },
        )
        for each in details.warnings
    ]
    columns = 'last', 'level', 'node', 'message'
    return Listing('warnings', columns, rows, details.warnings_left_out)


def work_problem(view: SwarmView) -> list[str]:
    """Return a line that says why tasks and missions are missing or out of date, if they are."""
    if view.work.problem:
        return [f'tasks and missions are incomplete or old: {view.work.problem}']
    return ['tasks and missions are not read yet'] if view.swarm and not view.work.robot else []


def notes(view: SwarmView) -> list[str]:
    """Return lines about conditions that are no faults."""
    lines = []
    if view.other_swarms:
        lines.append(f'also on this domain: {", ".join(view.other_swarms)} (--swarm)')
    return lines


def _remark(level: str, text: str, style: str) -> ListingRow:
    return ListingRow(text, {'level': level, 'finding': text}, style)


def findings(view: SwarmView) -> Listing:
    """Return everything that is wrong: alarms such as stops, errors, warnings, then notes."""
    summarized = set(alarm_lines(view.findings))
    rows = [_remark('alarm', line, 'red') for line in view.alarms if line not in summarized]
    if not any(row.heard for row in view.robots):
        text = 'no robot is heard: check this connection, or run `swarm doctor`'
        rows.insert(0, _remark('alarm', text, 'red'))
    for each in view.findings:
        cells: dict[str, Cell] = {
            'level': each.severity.value,
            'finding': f'{listed(each.robots)}: {each.text}' if each.robots else each.text,
            'fix': each.fix,
            'code': each.code,
            'robots': ', '.join(each.robots),
        }
        style = 'red' if each.severity is Severity.ERROR else 'yellow'
        rows.append(ListingRow(' '.join(each.identity), cells, style, each.robots))
    rows += [_remark('warning', line, 'yellow') for line in network(view) + work_problem(view)]
    rows += [_remark('note', line, 'dim') for line in missing_diagnostics(view) + notes(view)]
    return Listing('findings', ('level', 'finding', 'fix', 'code'), rows)
