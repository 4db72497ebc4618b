"""
Detection of contradictions between two messages from one robot.

The check uses only the two messages, so any robot with signed copies can verify an accusation.
"""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.features.agreed.protocol.broadcast import PieceRules
from swarm_consensus.features.agreed.protocol.messages import Piece, Statement, StatementKind
from swarm_consensus.features.agreed.protocol.statements import members

Slot = tuple[object, ...]


def slots(statement: Statement) -> Iterator[tuple[Slot, object]]:
    """Yield each slot that a statement fills, with its content."""
    for proposer, root in statement.echoes:
        yield ('echo', proposer), root
    for proposer, root in statement.readies:
        yield ('ready', proposer), root
    for kind, round_, value, mask in statement.votes:
        if not kind.allows_several_values:
            # END is sent once for all rounds.
            at = 0 if kind is StatementKind.END else round_
            for proposer in members(mask):
                yield (kind, proposer, at), value
    for proposer, round_, share in statement.shares:
        yield ('share', proposer, round_), share
    if statement.settled:
        yield ('settled',), statement.settled


def contradiction(
    first: Statement | Piece, second: Statement | Piece, sender: int, rules: PieceRules
) -> str:
    """
    Describe how two messages of a robot contradict each other; '' if they do not.

    :param sender: index of the robot that sent both.
    """
    if (first.subject, first.epoch) != (second.subject, second.epoch):
        return ''
    if isinstance(first, Piece) and isinstance(second, Piece):
        if first.proposer != sender or second.proposer != sender:
            return ''
        roots = rules.root_hash(first), rules.root_hash(second)
        different = None not in roots and roots[0] != roots[1]
        return 'two inputs' if different else ''
    if isinstance(first, Piece) or isinstance(second, Piece):
        return ''
    filled = dict(slots(first))
    for slot, content in (*slots(first), *slots(second)):
        if filled.setdefault(slot, content) != content:
            return 'two contents of slot ' + ' '.join(
                part.name.lower() if hasattr(part, 'name') else str(part) for part in slot
            )
    return ''
