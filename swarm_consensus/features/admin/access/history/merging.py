"""
Joins the copies of a history of keys that archives, disks and the key directory hold.

Each change names the digest of the one before it, so a copy with a gap can be completed from
another. Two rival changes cannot both be kept: a history is one signed chain.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence

from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.features.admin.access.history.changes import describe, digest
from swarm_consensus.features.admin.access.history.key_history import KeyHistory
from swarm_consensus.features.admin.access.history.messages import KeyringChange

_Chain = tuple[KeyringChange, ...]


@value
class FoundChange:
    """A change, and the first place in which it was found."""

    change: KeyringChange
    source: str

    def __str__(self) -> str:
        """Return the text for the command line."""
        return f'change {self.change.number} of {self.source}: {describe(self.change)}'


@value
class MergedHistory:
    """
    The result of `merge_histories`.

    :param changes: the whole history; `added` is the part that the base lacked.
    :param dropped: the changes that do not fit into it.
    """

    changes: _Chain
    added: tuple[FoundChange, ...]
    dropped: tuple[FoundChange, ...]

    @property
    def lost_revocations(self) -> list[FoundChange]:
        """Return the dropped changes that revoke a key which the history does not revoke."""
        revoked = {b'', *(each.revoked for each in self.changes)}
        return [each for each in self.dropped if each.change.revoked not in revoked]

    def warnings(self) -> Iterator[str]:
        """Yield a line for each dropped change."""
        lost = self.lost_revocations
        for each in self.dropped:
            text = f'{each}; it does not fit the other changes of keys, and is left out'
            if each in lost:
                name = each.change.name
                text += f'. THAT KEY MAY BE VALID: repeat `swarm keys FILE --revoke {name}`'
            yield text


def merge_histories(
    swarm: str,
    base: Sequence[KeyringChange],
    copies: Mapping[str, Sequence[KeyringChange]],
    expendable: Collection[str] = (),
) -> MergedHistory:
    """
    Return the continuation of `base` that loses the fewest revocations, and then the longest.

    :param base: the changes that other robots or the log may hold too, which must therefore stay.
    :param copies: changes that were verified earlier, by the place that holds them.
    :param expendable: the members whose revocation the user is willing to lose.
    """
    start = tuple(KeyHistory(swarm, Keyring(), base).changes)
    found: dict[KeyringChange, FoundChange] = {}
    for source, changes in copies.items():
        for change in changes:
            found.setdefault(change, FoundChange(change, source))

    def merged(chain: _Chain) -> MergedHistory:
        kept = set(chain)
        added = tuple(found[each] for each in chain[len(start) :])
        dropped = tuple(each for each in found.values() if each.change not in kept)
        return MergedHistory(chain, added, dropped)

    def cost(history: MergedHistory) -> tuple[int, int]:
        lost = sum(each.change.name not in expendable for each in history.lost_revocations)
        return lost, -len(history.changes)

    return min(map(merged, _continuations(swarm, start, found)), key=cost)


def _continuations(swarm: str, start: _Chain, pool: Collection[KeyringChange]) -> Iterator[_Chain]:
    """Yield each chain that begins with `start`, and that no change of the pool continues."""
    successors: defaultdict[tuple[int, bytes], list[KeyringChange]] = defaultdict(list)
    for change in pool:
        successors[change.number, change.previous].append(change)
    chains = [start]
    while chains:
        chain = chains.pop()
        head = digest(swarm, chain[-1]) if chain else b''
        following = successors[len(chain) + 1, head]
        chains += [(*chain, each) for each in following]
        if not following:
            yield chain
