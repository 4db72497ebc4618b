"""Short texts about a swarm, shared by the terminal, RViz and the dashboard."""

from __future__ import annotations

from rich.text import Text

from swarm_consensus.core.decide.beliefs.belief_health import COMES
from swarm_consensus.views.values import LinkDirection, RobotRow, SwarmView

NO_ROBOT = 'no robot is heard on a swarm_status topic'


def plain(text: str) -> str:
    """
    Sanitize untrusted text for terminal output.

    Control characters that could move the cursor or change colours or titles are replaced.
    """
    if text.isprintable():
        return text
    return ''.join(char if char.isprintable() else '\N{REPLACEMENT CHARACTER}' for char in text)


def styled(text: str, style: str = '') -> Text:
    """Return untrusted text in a style; it is never parsed as markup."""
    return Text(plain(text), style)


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
        f'{snapshot.leader} leads' if snapshot.leader else 'no leader',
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


def sight(row: RobotRow) -> Text:
    """Return whether a robot's evidence counts or why not, and where it dissents."""
    if row.blind:
        return styled(row.sees, 'red')
    if row.apart:
        return styled(f'disagrees: {", ".join(row.apart)}', 'yellow')
    return styled(row.sees, 'green' if row.sees == COMES else 'dim')


def budget(row: RobotRow) -> str:
    """Return a robot's send rates, each with the budget that limits it."""
    sends = row.sends
    if sends is None:
        return ''
    text = _amount(sends.bytes_per_second)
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
