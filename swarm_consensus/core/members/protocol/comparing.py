"""
Periodic full-state comparison with one peer (push-pull anti-entropy).

Bounded gossip may miss a robot, and partitions miss many updates. Two robots first compare a hash.
If it differs, one sends its state page by page, and the other answers each page with its newer
claims.
"""

from __future__ import annotations

from collections.abc import Iterable
import hashlib
from random import Random

from swarm_consensus.core.members.protocol.config import PAGE, SwimConfig
from swarm_consensus.core.members.protocol.effects import SwimSend
from swarm_consensus.core.members.protocol.member_table import MemberTable
from swarm_consensus.core.members.protocol.messages import Claim, Digest, MemberState, Roll

# Approximate number of robots that synchronize with a partition when it reconnects.
RECONCILERS = 3


def digest_of(claims: Iterable[Claim]) -> int:
    """Return a 64-bit hash of the claims, independent of accusers and order."""
    hashed = hashlib.blake2b(digest_size=8)
    for claim in sorted(claims, key=lambda claim: claim.robot):
        # Hash SUSPECT as ALIVE: suspicions are short-lived and differ between robots.
        state = MemberState.ALIVE if claim.state is MemberState.SUSPECT else claim.state
        name = claim.robot.encode('utf-8', 'surrogatepass')
        hashed.update(len(name).to_bytes(4, 'big') + name)
        hashed.update(claim.incarnation.to_bytes(8, 'big') + claim.refutations.to_bytes(8, 'big'))
        hashed.update(bytes((state,)))
    return int.from_bytes(hashed.digest(), 'big')


class PushPull:
    """
    One robot's state comparisons.

    :ivar due: tick of the next comparison.
    :ivar send: queued outgoing messages.
    """

    def __init__(self, config: SwimConfig, table: MemberTable, random: Random) -> None:
        self._config = config
        self._table = table
        self._random = random
        # A new robot knows no members, so it retries until a peer has sent its state.
        self._has_synced = False
        self.due = table.now + 1
        self.send: list[SwimSend] = []

    def step(self, own: Claim) -> None:
        """Start a comparison if one is due."""
        config = self._config
        table = self._table
        if table.now < self.due:
            return
        there = [member.robot for member in table if member.state is MemberState.ALIVE]
        there = [robot for robot in there if robot in table.watched] or there
        others = there or [robot for robot in config.named if robot != config.robot]
        self._schedule_next()
        if others:
            robot = others[self._random.randrange(len(others))]
            self.send.append(SwimSend((robot,), Digest(digest_of(self._claims(own)))))

    def _schedule_next(self) -> None:
        ticks = self._config.sync_ticks if self._has_synced else self._config.probe_ticks
        # Add jitter, so that robots that start together do not stay synchronized.
        self.due = self._table.now + ticks // 2 + 1 + self._random.randrange(ticks)

    def on_partition_healed(self, robot: str, own: Claim) -> None:
        """
        Handle a dead robot returning with the same boot, which means a partition healed.

        A few robots then synchronize with it and gossip the result to the others.
        """
        if self._random.random() * self._table.size < RECONCILERS:
            self.send.append(SwimSend((robot,), Digest(digest_of(self._claims(own)))))

    def on_digest(self, sender: str, digest: Digest, own: Claim) -> None:
        """Respond with all local claims unless the digests match."""
        claims = self._claims(own)
        if digest_of(claims) == digest.digest:
            self.send.append(SwimSend((sender,), Roll('', '', (), False)))
            return
        claims.sort(key=lambda claim: claim.robot)
        after = ''
        for start in range(0, len(claims), PAGE):
            page = tuple(claims[start : start + PAGE])
            until = page[-1].robot if start + PAGE < len(claims) else ''
            self.send.append(SwimSend((sender,), Roll(after, until, page, True)))
            after = until

    def on_remote_state(self, sender: str, roll: Roll, own: Claim) -> None:
        """Handle a page whose claims are already applied, and send the claims it lacks."""
        if not self._has_synced:
            self._has_synced = True
            self._schedule_next()
        if not roll.reply:
            return
        theirs = {claim.robot: claim for claim in roll.claims}
        better = [
            claim
            for claim in self._claims(own)
            if roll.after < claim.robot
            and (not roll.until or claim.robot <= roll.until)
            and (claim.robot not in theirs or claim.precedence > theirs[claim.robot].precedence)
        ]
        for start in range(0, len(better), PAGE):
            page = tuple(better[start : start + PAGE])
            self.send.append(SwimSend((sender,), Roll('', '', page, False)))

    def _claims(self, own: Claim) -> list[Claim]:
        return [own, *(self._table.claim_about(member) for member in self._table)]
