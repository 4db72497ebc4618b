"""
The member table and the precedence rules for claims.

The greater claim wins (messages.py), regardless of sender and order, with one exception. A DEAD
claim counts only as a suspicion if this robot heard the member recently, or if the claim arrives in
a full-state comparison, as when partitions reconnect. Each partition has declared the other dead,
so accepting those claims would report live robots dead before they could refute.

In a large swarm, several refutations in a short time are a *wave*: a partition or an overload has
ended, and the other suspicions are probably false too. They do not expire during a wave. In
a small swarm, a wave begins when a robot that has accused all others hears one again.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterator
from dataclasses import dataclass
import math

from swarm_consensus.core.members.protocol.config import SwimConfig
from swarm_consensus.core.members.protocol.effects import MemberEvent, News
from swarm_consensus.core.members.protocol.messages import AGE_S_MAX, Claim, MemberState

LONG_AGO = -(2**62)
# A wave has this many refutations within this many rounds of probes.
WAVE_REFUTATIONS = 3
WAVE_ROUNDS = 8
# A wave extends a suspicion to at most this multiple of its longest timeout.
WAVE_STRETCH_MAX = 3


def timeout_ticks(confirmations: int, wanted: int, shortest: int, longest: int) -> int:
    """
    Return the total suspicion timeout in ticks, rounded down.

    :param confirmations: number of accusers other than the first.
    :param wanted: confirmations needed to reach the minimum; 0 always gives the minimum.
    """
    if wanted < 1:
        return shortest
    share = math.log(confirmations + 1) / math.log(wanted + 1)
    return max(shortest, math.floor(longest - share * (longest - shortest)))


class Suspicion:
    """
    An active suspicion; its timeout shrinks as more robots confirm it (Lifeguard, IV.B).

    A single accuser may itself be unhealthy. Each independent confirmation shortens the timeout,
    which reaches its minimum after `wanted` of them.

    :param accuser: the first accuser.
    :param began: tick at which the suspicion started.
    """

    def __init__(self, accuser: str, began: int, wanted: int, shortest: int, longest: int) -> None:
        self._accusers = {accuser}
        self._began = began
        self._wanted = wanted
        self._shortest = shortest
        self._longest = longest

    @property
    def confirmations(self) -> int:
        """Return the number of accusers other than the first."""
        return len(self._accusers) - 1

    def confirm(self, accuser: str) -> bool:
        """Add an accuser; return whether it is new and still needed."""
        if self.confirmations >= self._wanted or accuser in self._accusers:
            return False
        self._accusers.add(accuser)
        return True

    @property
    def due(self) -> int:
        """Return the tick at which the suspect is declared dead."""
        return self._began + timeout_ticks(
            self.confirmations, self._wanted, self._shortest, self._longest
        )

    def due_after(self, wave_until: int) -> int:
        """Return `due`, if a wave of refutations lasts until a given tick."""
        return max(self.due, min(wave_until, self._began + WAVE_STRETCH_MAX * self._longest))


@dataclass(slots=True)
class MemberRecord:
    """
    The known state of another robot.

    :ivar since: tick at which it entered this state; LONG_AGO at the earliest.
    :ivar heard_at: tick at which it was last heard, directly or by a helper.
    :ivar warned_at: tick at which it was last notified of an accusation.
    :ivar suspicion: the active suspicion, in state SUSPECT.
    """

    robot: str
    incarnation: int
    refutations: int
    state: MemberState
    since: int
    accuser: str = ''
    heard_at: int = LONG_AGO
    warned_at: int = LONG_AGO
    suspicion: Suspicion | None = None

    @property
    def version(self) -> tuple[int, int]:
        """The version, which only the robot itself increases."""
        return self.incarnation, self.refutations

    @property
    def precedence(self) -> tuple[int, int, int]:
        """Precedence key; a claim with a greater one replaces this state."""
        return self.incarnation, self.refutations, self.state


class MemberTable:
    """
    All robots known to this one, excluding itself.

    :ivar now: current tick, maintained by the caller.
    :ivar watched: neighbours that are heard regularly; () means all robots in range.
    :ivar wave_until: the tick at which the last wave of refutations ends.
    :ivar events: pending membership events.
    :ivar news: pending claims to gossip.
    :ivar dropped: number of rejected claims, by reason.
    :ivar changes: incremented on each change of a state or version.
    """

    def __init__(self, config: SwimConfig) -> None:
        self._config = config
        self._named = frozenset(config.named)
        self._members: dict[str, MemberRecord] = {}
        self._suspects: dict[str, Suspicion] = {}
        self._present = 0
        self.now = 0
        self.watched: tuple[str, ...] = ()
        self._refuted_at = deque([LONG_AGO] * WAVE_REFUTATIONS, maxlen=WAVE_REFUTATIONS)
        self.wave_until = LONG_AGO
        self.events: list[MemberEvent] = []
        self.news: list[Claim] = []
        self.dropped: Counter[str] = Counter()
        self.changes = 0

    # -- queries -----------------------------------------------------------------------------------

    def get(self, robot: str) -> MemberRecord | None:
        """Return a robot's entry, or None if it is unknown."""
        return self._members.get(robot)

    def __iter__(self) -> Iterator[MemberRecord]:
        return iter(self._members.values())

    @property
    def size(self) -> int:
        """Return the number of present robots, including this one and suspects."""
        return self._present + 1

    @property
    def retransmit_limit(self) -> int:
        """Return how many times an update must be sent."""
        return self._config.retransmit_limit(self.size)

    def is_recently_heard(self, member: MemberRecord) -> bool:
        """Return whether a robot was heard recently."""
        return self.now - member.heard_at < (self._config.fresh_ticks or self._config.probe_ticks)

    def claim_about(self, member: MemberRecord) -> Claim:
        """Return this robot's claim about a member."""
        age_s = 0
        if not member.state.is_member:
            # Round up, or two robots could keep refreshing each other's entry forever.
            age_s = min(-((member.since - self.now) // self._config.ticks_per_second), AGE_S_MAX)
        return Claim(
            robot=member.robot,
            incarnation=member.incarnation,
            refutations=member.refutations,
            state=member.state,
            accuser=member.accuser,
            age_s=age_s,
        )

    @property
    def due(self) -> int | None:
        """Return the tick at which the next suspicion expires, or None if there is none."""
        suspicions = self._suspects.values()
        return min((each.due_after(self.wave_until) for each in suspicions), default=None)

    # -- input -------------------------------------------------------------------------------------

    def admits(self, robot: str) -> bool:
        """Return whether a robot may be a member; count a drop if not."""
        admitted = self._config.admitted
        if admitted is None or robot in admitted:
            return True
        self.dropped['STRANGER'] += 1
        return False

    def apply(self, claim: Claim, *, compared: bool = False) -> bool:
        """
        Apply a claim about another robot.

        :param compared: whether the claim came from a full-state comparison rather than gossip.
        :returns: whether the claim was new.
        """
        member = self._members.get(claim.robot)
        if member is not None and (
            claim.precedence < member.precedence
            or (claim.precedence == member.precedence and claim.state is not MemberState.SUSPECT)
        ):
            # Fast path: most received claims are already known.
            return False
        if not claim.robot or (claim.state in _ACCUSATIONS) != bool(claim.accuser):
            self.dropped['MALFORMED'] += 1
            return False
        if not self.admits(claim.robot):
            return False
        if member is None:
            return self._add_member(claim)
        if claim.version > member.version:
            self.mark_alive(member, claim)
            if claim.state is MemberState.ALIVE:
                self.news.append(claim)
                return True
        return self._apply_accusation(member, claim, compared)

    def record_contact(self, robot: str, incarnation: int, at: int) -> MemberRecord | None:
        """
        Record that a robot was heard directly.

        :param at: tick at which it was heard.
        :returns: the robot's entry; None if it has none or a later boot is known.
        """
        member = self._members.get(robot)
        if member is None or incarnation > member.incarnation:
            self.apply(Claim(robot, incarnation, 0, MemberState.ALIVE))
            member = self._members.get(robot)
        if member is None or incarnation < member.incarnation:
            return None
        member.heard_at = max(member.heard_at, at)
        return member

    def suspect(self, robot: str) -> None:
        """Suspect a robot that did not answer this robot's probe."""
        member = self._members.get(robot)
        if member is not None and member.state.is_member:
            version = member.version
            own = self._config.robot
            self._apply_accusation(member, Claim(robot, *version, MemberState.SUSPECT, own), False)

    def expire_suspicions(self) -> None:
        """Declare suspects dead once their suspicion has timed out."""
        for robot, suspicion in tuple(self._suspects.items()):
            if self.now >= suspicion.due_after(self.wave_until):
                member = self._members[robot]
                self._mark_departed(member, MemberState.DEAD, self._config.robot, self.now)
                self.news.append(self.claim_about(member))

    def reap_departed(self) -> None:
        """Remove robots that died or left long ago, unless they are in `named`."""
        for member in tuple(self._members.values()):
            if self._is_old(member):
                self._forget(member)

    # -- state transitions -------------------------------------------------------------------------

    def _add_member(self, claim: Claim) -> bool:
        since = self.now - claim.age_s * self._config.ticks_per_second
        member = MemberRecord(claim.robot, claim.incarnation, claim.refutations, claim.state, since)
        if not claim.state.is_member:
            # Emit no event, since this robot never saw it alive. Store the entry so that late ALIVE
            # claims are recognized as stale.
            member.accuser = claim.accuser
            if self._is_old(member) or not self._make_room(member):
                return False
            self._members[claim.robot] = member
            self.changes += 1
            return True
        if not self._make_room(member):
            self.dropped['FULL'] += 1
            return False
        member.state = MemberState.ALIVE
        self._members[claim.robot] = member
        self._present += 1
        self._emit_event(News.JOINED, member)
        if claim.state is MemberState.SUSPECT:
            return self._apply_accusation(member, claim, False)
        self.news.append(claim)
        return True

    def _make_room(self, member: MemberRecord) -> bool:
        """Return whether a member fits, evicting a departed robot for a present one."""
        if member.robot in self._named:
            return True
        others = [each for each in self._members.values() if each.robot not in self._named]
        own = len(self._named | {self._config.robot})
        if len(others) < self._config.members_max - own:
            return True
        gone = [each for each in others if not each.state.is_member]
        if not member.state.is_member or not gone:
            return False
        self._forget(min(gone, key=lambda each: each.since))
        return True

    def _is_old(self, member: MemberRecord) -> bool:
        return (
            not member.state.is_member
            and member.robot not in self._named
            and self.now - member.since >= self._config.keep_ticks
        )

    def _forget(self, member: MemberRecord) -> None:
        del self._members[member.robot]
        self._emit_event(News.FORGOTTEN, member)

    def mark_alive(self, member: MemberRecord, claim: Claim) -> None:
        """Mark a robot alive, with the version of a claim."""
        before = member.state
        rebooted = claim.incarnation > member.incarnation
        member.incarnation, member.refutations = claim.version
        self._suspects.pop(member.robot, None)
        member.suspicion = None
        member.accuser = ''
        if before is not MemberState.ALIVE:
            member.state = MemberState.ALIVE
            member.since = self.now
            if self.watched and not rebooted:
                self._refuted_at.append(self.now)
                until = self._refuted_at[0] + WAVE_ROUNDS * self._config.probe_ticks
                self.wave_until = max(self.wave_until, until)
        self.changes += 1
        if not before.is_member:
            self._present += 1
            self._emit_event(News.RETURNED, member)
        elif rebooted:
            self._emit_event(News.REBOOTED, member)
        elif before is MemberState.SUSPECT:
            self._emit_event(News.REFUTED, member)

    def _apply_accusation(self, member: MemberRecord, claim: Claim, compared: bool) -> bool:
        """Apply an accusation for the known version that is at least the known state."""
        if (
            claim.state is MemberState.DEAD
            and member.state.is_member
            and (compared or self._should_only_suspect(member))
        ):
            claim = Claim(claim.robot, *claim.version, MemberState.SUSPECT, claim.accuser)
        if claim.state is MemberState.SUSPECT:
            if member.suspicion is None:
                self._begin_suspicion(member, claim.accuser)
            elif not member.suspicion.confirm(claim.accuser):
                return False
        else:
            since = self.now - claim.age_s * self._config.ticks_per_second
            self._mark_departed(member, claim.state, claim.accuser, since)
        self.news.append(claim)
        return True

    def _should_only_suspect(self, member: MemberRecord) -> bool:
        """Return whether a DEAD claim about this member counts only as a suspicion."""
        if self.is_recently_heard(member) or (self.watched and self.now < self.wave_until):
            return True
        # Most robots are never fresh here, so give them the same time to refute as a neighbour.
        recent = (
            member.state is MemberState.ALIVE or self.now - member.since < self._config.fresh_ticks
        )
        return bool(self.watched) and recent

    def _begin_suspicion(self, member: MemberRecord, accuser: str) -> None:
        suspicion = Suspicion(accuser, self.now, *self._config.suspicion_bounds(self.size))
        self._suspects[member.robot] = suspicion
        member.suspicion = suspicion
        member.state = MemberState.SUSPECT
        member.since = self.now
        member.accuser = accuser
        self._emit_event(News.SUSPECTED, member)

    def _mark_departed(
        self, member: MemberRecord, state: MemberState, accuser: str, since: int
    ) -> None:
        """Mark a robot as DEAD or LEFT."""
        self._suspects.pop(member.robot, None)
        member.suspicion = None
        if member.state.is_member:
            self._present -= 1
        member.state = state
        member.since = since
        member.accuser = accuser
        self._emit_event(News.LEFT if state is MemberState.LEFT else News.DIED, member)

    def _emit_event(self, news: News, member: MemberRecord) -> None:
        self.changes += 1
        self.events.append(MemberEvent(news, member.robot, member.incarnation, member.accuser))


_ACCUSATIONS = (MemberState.SUSPECT, MemberState.DEAD)
