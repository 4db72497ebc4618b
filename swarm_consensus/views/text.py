"""Terminal rendering of a swarm snapshot as rich tables."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime
import math

from rich.console import Group, RenderableType
from rich.table import Table
from rich.text import Text

from swarm_consensus.core.decisions.belief_health import COMES, listed
from swarm_consensus.views.values import (
    DetectorRow,
    DetectorState,
    LinkDirection,
    LinkRow,
    ObjectLine,
    RobotRow,
    SubjectView,
    SwarmView,
    WorkView,
)

# Row limits for a terminal; the dashboard shows everything.
DECISIONS_SHOWN = 10
SUBJECTS_SHOWN = 12
WORK_SHOWN = 10
LINKS_SHOWN = 6
DETECTORS_SHOWN = 10
NO_ROBOT = 'no robot is heard on a swarm_status topic'
_STYLES = {'alive': 'green', 'suspect': 'yellow', 'dead': 'red', 'left': 'dim', 'unknown': 'dim'}
# Ordered from worst to best.
_DETECTOR_STYLES = {
    DetectorState.FAILED: 'red',
    DetectorState.WARNING: 'yellow',
    DetectorState.WAITING: 'yellow',
    DetectorState.WORKING: 'green',
}
_BAR = 12


def plain(text: str) -> str:
    """
    Sanitize untrusted text for terminal output.

    Control characters that could move the cursor or change colours or titles are replaced.
    """
    return ''.join(char if char.isprintable() else '\N{REPLACEMENT CHARACTER}' for char in text)


def _text(text: str, style: str = '') -> Text:
    return Text(plain(text), style)


# Columns with long text, which wraps when space is short.
_LONG = ('sees', 'sends', 'status', 'reason', 'problem', 'detects')


def _table(title: str, *columns: str) -> Table:
    table = Table(title=title, title_justify='left', title_style='bold', expand=True, box=None)
    for column in columns:
        table.add_column(column, overflow='ellipsis', no_wrap=column not in _LONG)
    return table


def _amount(value: float) -> str:
    for unit, size in (('M', 1e6), ('k', 1e3)):
        if value >= size:
            return f'{value / size:.1f} {unit}B/s'
    return f'{value:.0f} B/s'


def headline(snapshot: SwarmView) -> str:
    """Return a one-line summary of the swarm's state."""
    if not snapshot.swarm:
        return f'{NO_ROBOT} yet'
    heard = sum(row.heard for row in snapshot.robots)
    words = [
        f'swarm {snapshot.swarm}',
        f'term {snapshot.term}',
        f'{snapshot.leader} leads' if snapshot.leader else 'nobody leads',
        f'quorum of {snapshot.quorum_size}' if snapshot.has_quorum else 'NO QUORUM',
        f'{heard} of {len(snapshot.robots)} robots heard',
    ]
    return plain(', '.join(words))


def network(snapshot: SwarmView) -> list[str]:
    """Return lines that describe partitions and broken links."""
    lines = []
    if len(snapshot.parts) > 1:
        groups = ' | '.join(' '.join(part) for part in snapshot.parts)
        lines.append(f'{len(snapshot.parts)} parts: {groups}')
    if snapshot.out_of_reach:
        lines.append(f'out of reach: {" ".join(snapshot.out_of_reach)}')
    for hearing, words in (
        (LinkDirection.NONE, 'do not hear each other'),
        (LinkDirection.ONE_WAY, 'hear each other one way'),
    ):
        # Skip links between partitions and to unreachable robots, which are already reported.
        pairs = [
            f'{link.first} {link.second}'
            for link in snapshot.links
            if link.hearing is hearing
            and any(link.first in part and link.second in part for part in snapshot.parts)
        ]
        if pairs:
            lines.append(f'{words}: {"; ".join(pairs)}')
    return [plain(line) for line in lines]


def robots(rows: Iterable[RobotRow]) -> Table:
    """Return the table of the robots."""
    table = _table(
        'robots', 'robot', 'state', 'sees', 'part', 'role', 'quorum', 'term', 'commit', 'applied',
        'sends',
    )  # fmt: skip
    for row in rows:
        state = row.state if row.heard or row.age_s < 0 else f'{row.state}, {row.age_s:.0f} s ago'
        if row.health:
            state += ', slow'
        if row.problem:
            state += ', no progress'
        known = row.age_s >= 0
        table.add_row(
            _text(row.robot, 'bold' if row.role == 'leader' and row.heard else ''),
            Text(state, 'red' if row.problem else _STYLES[row.state]),
            sight(row),
            row.part,
            row.role.replace('_', '-'),
            ('yes' if row.has_quorum else 'NO') if known else '',
            str(row.term) if known else '',
            str(row.commit_index) if known else '',
            str(row.applied_index) if known else '',
            # This column shrinks in favour of the others and never wraps.
            Text(budget(row), no_wrap=True, overflow='ellipsis'),
            style='' if row.heard else 'dim',
        )
    return table


def sight(row: RobotRow) -> Text:
    """Return whether a robot's evidence counts or why not, and where it dissents."""
    if row.blind:
        return _text(row.sees, 'red')
    if row.apart:
        return _text(f'not as most: {", ".join(row.apart)}', 'yellow')
    return _text(row.sees, 'green' if row.sees == COMES else 'dim')


def budget(row: RobotRow) -> str:
    """Return a robot's send rates, each with the budget that limits it."""
    sends = row.sends
    if sends is None:
        return ''
    text = f'{"~" if sends.estimated else ""}{_amount(sends.bytes_per_second)}'
    if sends.budget:
        text += f' of {_amount(sends.budget)}'
    if row.bytes_per_second:
        one_copy = _amount(sends.one_copy_bytes_per_second)
        text += f', one copy ~{one_copy} of {_amount(row.bytes_per_second)}'
    # The line is truncated at the terminal edge, so list waiting classes first.
    classes = ', '.join(
        f'{use.name} {_amount(use.bytes_per_second)}{"!" if use.pressure > 0 else ""}'
        for use in sorted(row.classes, key=lambda use: -use.pressure)
        if use.bytes_per_second >= 0.5 or use.pressure > 0
    )
    return f'{text} (payload: {classes})' if classes else text


def link_table(rows: Sequence[LinkRow]) -> Table:
    """Return the table of the worst links."""
    title = f'links: the worst {LINKS_SHOWN} of {len(rows)}' if len(rows) > LINKS_SHOWN else 'links'
    table = _table(title, 'link', 'loss out', 'loss in', 'round trip', 'lag', 'problem')
    for row in rows[:LINKS_SHOWN]:
        table.add_row(
            _text(f'{row.robot}->{row.peer}'),
            '-' if row.loss_out is None else f'{100 * row.loss_out:.0f} %',
            '-' if row.loss_in is None else f'{100 * row.loss_in:.0f} %',
            '-' if row.round_trip_s is None else f'{1e3 * row.round_trip_s:.1f} ms',
            '-' if row.lag is None else str(row.lag),
            _text(row.problem, 'red'),
        )
    return table


def detector_table(rows: Sequence[DetectorRow]) -> Table:
    """Return the detector table; if it is truncated, detectors with problems come first."""
    title = 'detectors'
    if len(rows) > DETECTORS_SHOWN:
        title += f': the worst {DETECTORS_SHOWN} of {len(rows)}'
        order = list(_DETECTOR_STYLES)
        rows = sorted(rows, key=lambda row: order.index(row.state))[:DETECTORS_SHOWN]
    table = _table(title, 'detector', 'model', 'state', 'images/s', 'detects', 'problem')
    for row in rows:
        style = _DETECTOR_STYLES[row.state]
        detects = _text(row.detections or '-', 'bold')
        if row.old_s is not None:
            detects = _text(f'{row.old_s:.0f} s ago: {row.detections}', 'dim')
        table.add_row(
            _text(f'{row.robot}/{row.node}'),
            _text(row.model),
            Text(row.state.value, style),
            '-' if row.rate_hz is None else f'{row.rate_hz:g}',
            detects,
            _text(row.problem, style),
        )
    return table


def _bar(share: float) -> str:
    return '\N{FULL BLOCK}' * round(max(0.0, min(1.0, share)) * _BAR)


def subjects(found: Sequence[SubjectView]) -> Table:
    """Return the table of subjects, each with its beliefs below it."""
    table = _table('subjects', 'subject', 'says', 'answer', 'p', '', 'level', 'status')
    for each in found[:SUBJECTS_SHOWN]:
        answer = each.answer
        if answer is None:
            table.add_row(_text(each.subject, 'bold'), 'the swarm', Text('no answer', 'dim'))
        else:
            status = answer.status if each.at_one else f'{answer.status}, NOT ALL THE SAME'
            table.add_row(
                _text(each.subject, 'bold'),
                'the swarm',
                _text(answer.choice, 'bold'),
                f'{answer.confidence:.2f}',
                _bar(answer.confidence),
                answer.level,
                Text(status, 'green' if each.at_one else 'red'),
            )
        if each.together:
            best = max(range(len(each.together)), key=each.together.__getitem__)
            share = each.together[best]
            table.add_row(
                '', 'beliefs together', _text(each.labels[best]), f'{share:.2f}', _bar(share)
            )
        for belief in each.beliefs:
            table.add_row(
                '',
                _text(belief.robot),
                _text(belief.choice),
                f'{belief.confidence:.2f}',
                _bar(belief.confidence),
                '',
                f'{belief.age_s:.0f} s old{", NOT AS MOST" if belief.apart else ""}',
                style='yellow' if belief.apart else '' if belief.fresh else 'dim',
            )
    if len(found) > SUBJECTS_SHOWN:
        table.add_row(f'and {len(found) - SUBJECTS_SHOWN} more')
    return table


def decisions(snapshot: SwarmView) -> Table:
    """Return the table of the newest decisions, the newest first."""
    table = _table(
        'decisions', 'time', 'subject', 'choice', 'p', 'status', 'voters', 'known', 'level', 'index'
    )
    for line in snapshot.decisions[: -DECISIONS_SHOWN - 1 : -1]:
        good = line.status == 'DECIDED'
        reason = f'{line.status}: {line.reason}' if line.reason and not good else line.status
        table.add_row(
            f'{datetime.fromtimestamp(line.time_ns / 1e9):%H:%M:%S}',
            _text(line.subject),
            _text(line.choice, 'bold'),
            f'{line.confidence:.2f}' if line.choice else '',
            _text(reason, 'green' if good else 'yellow'),
            _text(', '.join(line.voters) or line.proposer),
            f'by {len(line.known_by)}',
            line.level,
            str(line.index or ''),
        )
    return table


def work(found: WorkView) -> list[RenderableType]:
    """Return the tables of tasks and missions, omitting empty ones."""
    shown: list[RenderableType] = []
    if found.problem:
        shown.append(
            _text(f'{found.robot} tells nothing of its tasks and missions: {found.problem}', 'red')
        )
    if found.tasks:
        table = _table('tasks', 'task', 'status', 'robots', 'reason')
        for task in found.tasks[:WORK_SHOWN]:
            table.add_row(
                _text(task.task), task.status, _text(', '.join(task.robots)), _text(task.reason)
            )
        if len(found.tasks) > WORK_SHOWN:
            table.add_row(f'and {len(found.tasks) - WORK_SHOWN} more')
        shown.append(table)
    if found.missions:
        table = _table('missions', 'mission', 'code', 'status', 'worker', 'under way', 'reason')
        for mission in found.missions[:WORK_SHOWN]:
            table.add_row(
                _text(mission.mission),
                _text(mission.name),
                mission.status,
                _text(mission.worker),
                _text('; '.join(mission.under_way)),
                _text(mission.reason),
            )
        if len(found.missions) > WORK_SHOWN:
            table.add_row(f'and {len(found.missions) - WORK_SHOWN} more')
        shown.append(table)
    return shown


def objects(found: Sequence[ObjectLine]) -> Table:
    """Return the table of the objects known to the robots."""
    table = _table('objects', 'object', 'label', 'p', 'x, y, z', 'm/s', 'seen by')
    for each in found[:WORK_SHOWN]:
        speed = math.hypot(*each.velocity_mps)
        table.add_row(
            _text(each.id),
            _text(each.label or '?', 'bold'),
            f'{each.probability:.2f}',
            ', '.join(f'{x:.2f}' for x in each.place_m),
            f'{speed:.2f}' if speed else '',
            _text(', '.join(each.voters)),
        )
    if len(found) > WORK_SHOWN:
        table.add_row(f'and {len(found) - WORK_SHOWN} more')
    return table


def render(snapshot: SwarmView) -> RenderableType:
    """Render a whole snapshot."""
    good = snapshot.has_quorum and not snapshot.alarms
    shown: list[RenderableType] = [Text(headline(snapshot), 'bold green' if good else 'bold red')]
    shown += [_text(alarm, 'bold red') for alarm in snapshot.alarms]
    shown += [Text(line, 'yellow') for line in network(snapshot)]
    if snapshot.legacy:
        cause = f'older release or format_max: {listed(snapshot.legacy)}'
        shown.append(_text(f'every frame goes to all robots ({cause})', 'dim'))
    if snapshot.other_swarms:
        names = ', '.join(snapshot.other_swarms)
        shown.append(_text(f'also on this domain: {names} (--swarm)', 'dim'))
    if snapshot.decisions:
        shown.append(decisions(snapshot))
    if snapshot.robots:
        shown.append(robots(snapshot.robots))
    if snapshot.detectors:
        shown.append(detector_table(snapshot.detectors))
    if snapshot.link_rows:
        shown.append(link_table(snapshot.link_rows))
    if snapshot.subjects:
        shown.append(subjects(snapshot.subjects))
    if snapshot.objects:
        shown.append(objects(snapshot.objects))
    shown += work(snapshot.work)
    return Group(*shown)
