"""The warning for an operator whose robots cannot give their votes away (docs/controls.md)."""

from __future__ import annotations

from swarm_consensus.core.log.raft.quorum import majority
from swarm_consensus.core.loop.interface.core import Core


def kept_votes_warning(core: Core, out_of_service: set[str]) -> str:
    """Return what switching the robots off would do to the quorum; '' if their votes can move."""
    membership = core.raft.membership
    in_service = set(core.members.alive(core.sender.now_ns)).difference(out_of_service)
    idle = sorted(out_of_service.intersection(membership.voters))
    successors = in_service.intersection(membership.learners) if core.config.voters_max else set()
    kept = len(idle) - len(successors)
    if kept <= 0:
        return ''
    remaining = len(in_service.intersection(membership.voters)) + len(successors)
    needed = majority(len(membership.voters))
    if remaining < needed:
        effect = 'the swarm loses its quorum'
    else:
        effect = f'{remaining} voters remain, of which the quorum needs {needed}'
    if len(idle) == 1:
        return f'no robot can take the vote of {idle[0]}; if it is switched off, {effect}'
    return (
        f'no robot can take {kept} of the votes of {", ".join(idle)}; if they are switched off, '
        f'{effect}'
    )
