"""
Operator notices for a forked log (raft/status.Contradiction).

A fork occurs when a disk is restored from an older copy and uninformed robots continue from there.
The robots cannot tell which data is right, so each keeps its own and the operator chooses.
"""

from __future__ import annotations

from swarm_consensus.core.raft.status import LogConflict, RaftStatus
from swarm_consensus.core.runtime.events import Notice, Output

WHAT_TO_DO = (
    'A disk was put back to an older copy while others were off. Both sides keep their data and '
    'nothing is overwritten. Choose the side whose data counts. On each robot of the other side: '
    'stop it, move its storage folder away, and start it with rejoin: true'
)


class ForkNotices:
    """Reports once per peer that its log contradicts ours."""

    def __init__(self) -> None:
        self._told: set[str] = set()

    def news(self, contradictions: tuple[LogConflict, ...]) -> bool:
        """Return whether there is an unreported contradiction."""
        return any(each.robot not in self._told for each in contradictions)

    def tell(self, status: RaftStatus, outputs: list[Output]) -> None:
        """Report new contradictions."""
        for each in status.contradictions:
            if each.robot not in self._told:
                self._told.add(each.robot)
                outputs.append(Notice(_text(each), error=True))


def _text(found: LogConflict) -> str:
    if found.other_term:
        here = f'of term {found.term}' if found.term else 'missing'
        what = f'entry {found.index} is {here} here and of term {found.other_term} there'
    else:
        what = f'its snapshot differs in what the entries up to {found.index} left'
    return (
        f'the log of {found.robot} contradicts what this robot has committed: {what}. Neither '
        f'follows the other. {WHAT_TO_DO}'
    )
