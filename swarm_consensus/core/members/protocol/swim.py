"""One robot's SWIM state machine, which combines the other modules."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable
from operator import attrgetter
from random import Random

from swarm_consensus.core.base.values import value
from swarm_consensus.core.members.protocol.awareness import Awareness
from swarm_consensus.core.members.protocol.comparing import PushPull
from swarm_consensus.core.members.protocol.config import PAGE, SwimConfig
from swarm_consensus.core.members.protocol.dissemination import Dissemination
from swarm_consensus.core.members.protocol.effects import News, SwimEffects, SwimSend
from swarm_consensus.core.members.protocol.member_table import LONG_AGO, MemberRecord, MemberTable
from swarm_consensus.core.members.protocol.messages import (
    REFUTATIONS_MAX,
    Ack,
    Claim,
    Digest,
    MemberGossip,
    MemberState,
    Message,
    Nack,
    Ping,
    PingRequest,
)
from swarm_consensus.core.members.protocol.probes import Probes

# Number of times a robot rechecks the peers it accused while it was partitioned.
RECHECKS = 5
# So many updates fit into the packet of a heartbeat.
REPEATS_MAX = 16
# They were broadcast before, so a few copies are enough, counting those of the neighbours.
REPEATED_COPIES = 3


@value
class MemberView:
    """
    Read-only view of another robot's state.

    :param heard_ticks: ticks since it was last known to be alive; -1 if never.
    """

    robot: str
    state: MemberState
    incarnation: int
    refutations: int
    heard_ticks: int


class Swim:
    """
    One robot's membership state. It refutes all suspicions until `leave` is called.

    :param random: random source; its sequence must differ between robots and between boots.
    :ivar throttled: set by the caller; delays gossip, and warns only accused neighbours.
    :ivar piggybacks: set by the caller; updates are then repeated only through `take_repeats`.
    """

    def __init__(self, config: SwimConfig, random: Random) -> None:
        self._config = config
        self._random = random
        self._table = MemberTable(config)
        self._awareness = Awareness(config.awareness_max)
        self._probes = Probes(config, self._table, self._awareness, random)
        self._push_pull = PushPull(config, self._table, random)
        self._news = Dissemination()
        self.throttled = False
        self.piggybacks = False
        self._must_announce = False
        self._audience: tuple[str, ...] = ()
        # Robots that this one has accused, and claims about them to broadcast to all robots.
        self._accused: set[str] = set()
        self._for_all: dict[str, Claim] = {}
        # Robots accused while no peer was reachable, with the remaining rechecks.
        self._unconfirmed: dict[str, int] = {}
        self._recheck_at = 0
        self._refutations = 0
        self._left = False
        self._gossip_at = 1
        self._gossiped_at = LONG_AGO
        self._sends: list[SwimSend] = []
        self._events_seen = 0
        self._dropped: Counter[str] = Counter()
        self._news.add(self._own_claim(MemberState.ALIVE))

    # -- queries -----------------------------------------------------------------------------------

    def members(self) -> tuple[MemberView, ...]:
        """Return the state of all other robots, sorted by name."""
        now = self._table.now
        return tuple(
            MemberView(
                member.robot,
                member.state,
                member.incarnation,
                member.refutations,
                -1 if member.heard_at == LONG_AGO else now - member.heard_at,
            )
            for member in sorted(self._table, key=lambda member: member.robot)
        )

    def incarnation(self, robot: str) -> int:
        """Return another robot's newest known incarnation, or 0 if it is unknown."""
        member = self._table.get(robot)
        return 0 if member is None else member.incarnation

    def state(self, robot: str) -> MemberState | None:
        """Return a robot's state, or None if it is unknown."""
        if robot == self._config.robot:
            return MemberState.LEFT if self._left else MemberState.ALIVE
        member = self._table.get(robot)
        return None if member is None else member.state

    @property
    def changes(self) -> int:
        """Return a counter that increases whenever `members` changes, ignoring times."""
        return self._table.changes

    @property
    def refutations(self) -> int:
        """Return the number of refutations in this boot."""
        return self._refutations

    @property
    def health(self) -> int:
        """Return the health score: 0 if healthy; each point adds 1 to the timeout multiplier."""
        return self._awareness.score

    @property
    def queued_updates(self) -> int:
        """Return the number of updates waiting to be gossiped."""
        return self._news.queued_updates

    @property
    def dropped(self) -> Counter[str]:
        """Return the number of rejected messages and claims, by reason."""
        return self._dropped + self._table.dropped + self._probes.dropped

    # -- time -----------------------------------------------------------------------------------

    def pass_time(self, ticks: int) -> None:
        """Advance time by `ticks` and run the timers that are due."""
        if self._left:
            return
        self._table.now += ticks
        self._probes.step()
        self._table.expire_suspicions()
        self._push_pull.step(self._own_claim(MemberState.ALIVE))
        self._collect_effects()

    def align_round(self, ticks: int) -> None:
        """Align the probe rounds with the caller's periodic timer, next due in `ticks`."""
        if not self._left:
            self._probes.align_round(ticks)
            self._collect_effects()

    def on_stall(self) -> None:
        """
        Report that this robot stalled because it got no processor time.

        Responses may have been missed meanwhile, so do not pass the stalled time to `pass_time`.
        """
        self._awareness.apply_delta(1)

    def compare_soon(self) -> None:
        """Compare the state with a peer at the next tick, because news may have been missed."""
        self._push_pull.due = self._table.now

    def ticks_until_due(self) -> int:
        """Return the number of ticks (at least 1) until a timer could fire."""
        if self._left:
            return self._config.probe_ticks
        due = min(self._probes.due, self._push_pull.due)
        if self._has_gossip:
            due = min(due, self._gossip_at)
        if self._table.due is not None:
            due = min(due, self._table.due)
        return max(1, due - self._table.now)

    # -- input -------------------------------------------------------------------------------------

    def set_neighbours(
        self,
        watched: tuple[str, ...],
        audience: tuple[str, ...],
        hubs: Collection[str],
        silence_ticks_min: int = 0,
    ) -> None:
        """
        Limit probes and gossip to a few robots.

        An accuser still broadcasts its accusation and the outcome to all robots.

        :param watched: robots to probe when they are silent; (): all.
        :param audience: receivers of gossip; (): all.
        :param hubs: robots with cheap links to all, which are preferred for indirect probes.
        :param silence_ticks_min: the shortest silence for which a failed probe raises a suspicion.
        """
        self._probes.silence_ticks_min = silence_ticks_min
        self._probes.hubs = hubs
        self._table.watched = watched
        self._audience = audience

    def record_contact(self, robot: str, incarnation: int, ago_ticks: int = 0) -> None:
        """
        Record that any message was received from a robot.

        :param incarnation: incarnation of the sender's boot.
        :param ago_ticks: ticks since the message arrived.
        """
        self.record_contacts([(robot, incarnation, ago_ticks)])

    def record_contacts(self, heard: Iterable[tuple[str, int, int]]) -> None:
        """Call `record_contact` for each (robot, incarnation, ago_ticks)."""
        if self._left:
            return
        for robot, incarnation, ago_ticks in heard:
            if robot != self._config.robot:
                self._on_contact(robot, incarnation, self._table.now - ago_ticks)
        self._collect_effects()

    def receive(self, sender: str, incarnation: int, message: Message) -> None:
        """
        Process a message. Invalid messages are counted and dropped, never raised.

        :param sender: sender from the frame header, verified by its signature if keys are used.
        :param incarnation: sender's incarnation, also from the frame header.
        """
        if self._left or sender == self._config.robot or not self._table.admits(sender):
            return
        self._on_contact(sender, incarnation, self._table.now)
        if isinstance(message, Ping):
            self._probes.on_ping(sender, message)
        elif isinstance(message, Ack):
            self._probes.on_ack(sender, message)
        elif isinstance(message, PingRequest):
            self._probes.on_ping_request(sender, message)
            self._repeat_refutations(sender, message.robots)
        elif isinstance(message, Nack):
            self._probes.on_nack(sender, message)
        elif isinstance(message, MemberGossip):
            for claim in message.claims:
                self._apply_claim(sender, claim, compared=False)
        elif isinstance(message, Digest):
            self._push_pull.on_digest(sender, message, self._own_claim(MemberState.ALIVE))
        else:
            for claim in message.claims:
                self._apply_claim(sender, claim, compared=True)
            self._push_pull.on_remote_state(sender, message, self._own_claim(MemberState.ALIVE))
        self._collect_effects()

    def leave(self) -> None:
        """
        Leave the swarm permanently; the next effects announce it to all robots.

        The caller should send them several times, because peers cannot request them again.
        """
        if not self._left:
            self._left = True
            self._sends = [SwimSend((), MemberGossip((self._own_claim(MemberState.LEFT),)))]

    def take_repeats(self) -> MemberGossip | None:
        """Return queued updates for a frame that is sent anyway."""
        claims = self._news.take(REPEATS_MAX, REPEATED_COPIES)
        return MemberGossip(claims) if claims else None

    @property
    def _has_gossip(self) -> bool:
        is_urgent = self._must_announce or bool(self._for_all)
        return bool(self._news.queued_updates) and (is_urgent or not self.piggybacks)

    def take_effects(self) -> SwimEffects | None:
        """Return the effects queued since the last call, or None."""
        events = self._table.events
        sends = self._sends
        self._sends = []
        if not sends and not events:
            return None
        self._table.events = []
        self._events_seen = 0
        return SwimEffects(tuple(sends), tuple(events))

    def _on_contact(self, robot: str, incarnation: int, at: int) -> None:
        member = self._table.record_contact(robot, incarnation, at)
        if self._unconfirmed and self._table.now >= self._recheck_at:
            self._recheck_accusations(robot)
        # Do not warn a robot that has left; late frames from it are expected.
        if member is not None and member.state in (MemberState.SUSPECT, MemberState.DEAD):
            if self._config.buddy or member.state is MemberState.DEAD:
                self._notify_accused(member)

    def _repeat_refutations(self, peer: str, robots: Iterable[str]) -> None:
        """Tell a peer that cannot hear these robots; a small swarm may have no other relay."""
        if not self._config.repeat_refutations or self._audience or self.throttled:
            return
        claims = (
            self._table.claim_about(member) for member in map(self._table.get, robots) if member
        )
        if refuted := tuple(x for x in claims if x.state is MemberState.ALIVE and x.refutations):
            self._sends.append(SwimSend((peer,), MemberGossip(refuted)))

    def _recheck_accusations(self, peer: str) -> None:
        """Ask a peer about the robots that this one accused while it was partitioned."""
        self._recheck_at = self._table.now + self._config.probe_ticks
        # The suspects need time to refute, before the peers' own suspicions confirm these.
        self._table.wave_until = max(self._table.wave_until, self._recheck_at)
        self._unconfirmed = {robot: left - 1 for robot, left in self._unconfirmed.items() if left}
        # No table has this digest, so the peer responds with its full state.
        self._sends.append(SwimSend((peer,), Digest(0)))

    # -- claims ---------------------------------------------------------------------------------

    def _own_claim(self, state: MemberState) -> Claim:
        config = self._config
        return Claim(config.robot, config.incarnation, self._refutations, state)

    def _apply_claim(self, sender: str, claim: Claim, compared: bool) -> None:
        member = self._table.get(claim.robot)
        alive = member is not None and member.state is MemberState.ALIVE
        if claim.robot == self._config.robot:
            self._refute(claim)
            if self._audience and claim.accuser:
                to = sorted(robot for robot in {sender, claim.accuser} if self._table.get(robot))
                self._sends.append(
                    SwimSend(tuple(to), MemberGossip((self._own_claim(MemberState.ALIVE),)))
                )
        elif compared and member and self._is_withdrawn(member, claim):
            del self._unconfirmed[claim.robot]
            self._table.mark_alive(member, claim)
        elif compared and self._audience and claim.accuser and member and alive:
            # A partitioned robot accuses all its peers, so verify the claim and let the accused
            # refute it.
            if claim.precedence > member.precedence:
                self._probes.doubted.add(claim.robot)
                if not self.throttled:
                    self._sends.append(SwimSend((claim.robot,), MemberGossip((claim,))))
        elif not self._table.apply(claim, compared=compared):
            self._news.count_peer_copy(claim, self._table.retransmit_limit)

    def _is_withdrawn(self, member: MemberRecord, claim: Claim) -> bool:
        """Return whether a peer's claim overrides an accusation that no peer has received."""
        accused = member.robot in self._unconfirmed and member.accuser == self._config.robot
        return accused and claim.state is MemberState.ALIVE and claim.version == member.version

    def _refute(self, claim: Claim) -> None:
        """Refute a claim about this robot (SWIM, 4.2), unless it is for an earlier boot."""
        own = self._own_claim(MemberState.ALIVE)
        if claim.incarnation > own.incarnation or claim.refutations == REFUTATIONS_MAX:
            # Only this robot increases these values, so the claim is forged.
            self._dropped['FALSE'] += 1
            return
        if claim.precedence <= own.precedence:
            if claim.precedence == own.precedence:
                self._news.count_peer_copy(claim, self._table.retransmit_limit)
            elif claim.state is not MemberState.ALIVE:
                # The earlier refutation has not reached the accuser.
                self._announce(own)
            return
        if claim.state is not MemberState.ALIVE:
            # Being suspected suggests that this robot responded too slowly (Lifeguard, IV.A).
            self._awareness.apply_delta(1)
        self._refutations = claim.refutations + 1
        self._announce(self._own_claim(MemberState.ALIVE))
        if self.piggybacks:
            self._for_all[claim.robot] = self._own_claim(MemberState.ALIVE)

    def _announce(self, claim: Claim) -> None:
        """Gossip a claim immediately, and then as often as any other update."""
        self._news.add(claim)
        self._gossip_at = self._table.now
        self._must_announce = True

    def _notify_accused(self, member: MemberRecord) -> None:
        """
        Notify a robot of its accusation, so that it can refute promptly (Lifeguard, IV.C).

        This includes a robot that was declared dead but is still heard, which would otherwise stay
        dead forever.
        """
        now = self._table.now
        if self.throttled and self._audience and member.robot not in self._audience:
            return
        if now - member.warned_at >= self._config.gossip_ticks:
            member.warned_at = now
            self._sends.append(
                SwimSend((member.robot,), MemberGossip((self._table.claim_about(member),)))
            )

    # -- output ------------------------------------------------------------------------------------

    def _collect_effects(self) -> None:
        """Collect the components' output, and send gossip with it or when it is due."""
        table = self._table
        now = self._table.now
        if len(table.events) > self._events_seen:
            for event in table.events[self._events_seen :]:
                if event.news is News.JOINED:
                    self._probes.add_target(event.robot)
                elif event.news is News.FORGOTTEN:
                    self._news.forget(event.robot)
                    self._accused.discard(event.robot)
                    self._unconfirmed.pop(event.robot, None)
                elif event.news is News.RETURNED:
                    self._push_pull.on_partition_healed(
                        event.robot, self._own_claim(MemberState.ALIVE)
                    )
            self._events_seen = len(table.events)
        for claim in table.news:
            if self._is_unconfirmed(claim):
                continue
            if claim.accuser == self._config.robot:
                # Only the first accuser tells all robots; confirmations travel by gossip.
                accused = table.get(claim.robot)
                if (
                    claim.state is MemberState.SUSPECT
                    and accused
                    and accused.accuser == claim.accuser
                ):
                    self._accused.add(claim.robot)
                if claim.robot in self._accused:
                    self._for_all[claim.robot] = claim
                self._announce(claim)
                continue
            if claim.robot in self._accused and not claim.accuser:
                self._accused.remove(claim.robot)
                if self.piggybacks:
                    # The robot broadcasts its refutation itself, once for all its accusers.
                    self._for_all.pop(claim.robot, None)
                else:
                    self._for_all[claim.robot] = claim
            if not self._news.queued_updates:
                # Delay the gossip: peers received this too, and some will have sent it by then.
                self._gossip_at = now + 1 + self._random.randrange(self._config.gossip_ticks)
            self._news.add(claim)
        table.news.clear()
        for member in self._probes.accused:
            if self._config.buddy or member.state is MemberState.DEAD:
                self._notify_accused(member)
        self._probes.accused.clear()
        self._sends += self._probes.send + self._push_pull.send
        self._probes.send.clear()
        self._push_pull.send.clear()
        if not self._has_gossip:
            return
        rested = now - self._gossiped_at >= self._config.gossip_ticks
        if self.throttled:
            self._gossip_at = max(self._gossip_at, now + 1)
        elif now >= self._gossip_at or (self._sends and rested):
            self._must_announce = False
            self._gossiped_at = now
            self._gossip_at = now + self._config.gossip_ticks
            self._sends.append(
                SwimSend(
                    self._audience, MemberGossip(self._news.take(PAGE, table.retransmit_limit))
                )
            )
            claims = tuple(self._for_all.values())
            if now < table.wave_until:
                # These accusations are probably outdated, so only the accused learn of them.
                for claim in filter(attrgetter('accuser'), claims):
                    self._sends.append(SwimSend((claim.robot,), MemberGossip((claim,))))
                claims = tuple(claim for claim in claims if not claim.accuser)
            self._for_all = {}
            for first in range(0, len(claims) if self._audience else 0, PAGE):
                self._sends.append(SwimSend((), MemberGossip(claims[first : first + PAGE])))

    def _is_unconfirmed(self, claim: Claim) -> bool:
        """Return whether an accusation may only mean that this robot is partitioned."""
        if claim.accuser != self._config.robot:
            self._unconfirmed.pop(claim.robot, None)
        elif not any(map(self._table.is_recently_heard, self._table)):
            self._unconfirmed[claim.robot] = RECHECKS
        return claim.robot in self._unconfirmed
