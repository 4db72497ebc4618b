"""
Exchanges profiles with peers, so that a robot knows the policies of the voters and any difference.

A profile holds for one boot. Its digest goes to the neighbours now and then, and a robot
asks the voters for theirs until it has those of their present boots. The profile itself travels
only if its digest is new to the receiver.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field, replace
from typing import Any

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.decide.policy.electorate import Electorate
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.decide.policy.tuning import PoliciesInForce, tuned_keys
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.health.finding_kinds import VERSIONS_DIFFER
from swarm_consensus.core.log.raft.quorum import majority
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.loop.interface.features import Feature, ticks_until
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.loop.values.profile import (
    PART_BYTES,
    Profile,
    ProfileDigest,
    ProfilePart,
    ProfileRequest,
    decoded,
    encoded,
    profile_digest,
)
from swarm_consensus.core.members.peer_tracker import PeerTracker
from swarm_consensus.core.members.runtime.membership_service import MembershipService
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.core.radio.runtime.sender import Sender

# A question is repeated after a quarter of the time that it has been open, within these limits.
RETRY_NS = 100 * MILLISECOND
RETRY_NS_MAX = 5 * SECOND
# The level fused waits this long for the answer of a robot in range.
ANSWER_NS = SECOND
# The digest is repeated against loss. Peers that appear together share one announcement.
ANNOUNCE_PERIOD_NS = 30 * SECOND
ANNOUNCE_GAP_NS = SECOND // 2
LEASE_KEY = 'clock_drift'


@dataclass(slots=True)
class _Peer:
    """
    The knowledge of one boot of a peer.

    :ivar since_ns: when the open question, for its digest or its profile, arose.
    :ivar ask_ns: earliest time of the next question.
    :ivar policies: its policies; None until they are known.
    :ivar former: its policies in an earlier boot.
    :ivar data: the received parts of its profile.
    :ivar unreadable: whether this release cannot read its profile.
    """

    boot: int
    since_ns: int
    ask_ns: int
    former: Policies | None
    digest: ProfileDigest | None = None
    policies: Policies | None = None
    profile: Profile | None = None
    data: bytearray = field(default_factory=bytearray)
    unreadable: bool = False


class ProfileExchange(Feature):
    """Runtime feature that compares this robot's profile with those of its peers."""

    messages = (ProfileDigest, ProfileRequest, ProfilePart)
    needs_disk = False

    def __init__(
        self,
        config: RuntimeConfig,
        raft: Raft,
        members: PeerTracker,
        sender: Sender,
        swim: MembershipService,
        *,
        in_force: PoliciesInForce,
        dropped: Counter[str],
        now_ns: int,
    ) -> None:
        self._config = config
        self._raft = raft
        self._members = members
        self._sender = sender
        self._in_force = in_force
        self._dropped = dropped
        self._swim = swim
        policies = tuple(sorted(config.policies, key=lambda policy: policy.name))
        settings = dict(config.profile.settings)
        for feature in config.features.values():
            settings |= feature.compared_content()
        self._profile = replace(config.profile, policies=policies, settings=settings)
        self._data = encoded(self._profile)
        self._digest = ProfileDigest(profile_digest(self._data), profile_digest(encoded(policies)))
        self._policies = Policies(policies)
        self._has_agreed_level = any(policy.level is Level.AGREED for policy in policies)
        self._peers: dict[str, _Peer] = {}
        # Peers whose profile is being fetched.
        self._fetching: dict[str, _Peer] = {}
        self._due_ns: int | None = None
        self._now_ns = now_ns
        # The voters and the state of the membership for which no digest is missing.
        self._complete_for: tuple[tuple[str, ...], int] | None = None
        self._announce_ns = now_ns
        self._announce_from_ns = now_ns
        self.policies_differ = False

    # -- messages ----------------------------------------------------------------------------------

    def on_new_peer(self, now_ns: int) -> None:
        """Announce the digest early, because a peer has appeared or rebooted."""
        self._announce_ns = min(self._announce_ns, max(now_ns, self._announce_from_ns))

    def receive(
        self,
        receipt: Receipt[object],
        message: ProfileDigest | ProfileRequest | ProfilePart,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Process a peer's message."""
        robot = receipt.sender
        if isinstance(message, ProfileRequest):
            data = self._data[message.offset : message.offset + PART_BYTES]
            part = ProfilePart(len(self._data), message.offset, data)
            self._sender.offer(part, (robot,), f'profile for {robot}')
        elif isinstance(message, ProfilePart):
            self._on_part(robot, self._peer_state(robot, now_ns), message, now_ns)
        else:
            if message.reply:
                self._sender.offer(self._digest, (robot,), f'digest for {robot}')
            self._on_digest(robot, self._peer_state(robot, now_ns), message, now_ns)

    def _on_digest(self, robot: str, peer: _Peer, digest: ProfileDigest, now_ns: int) -> None:
        if peer.digest is not None:
            return
        peer.digest = digest
        peer.since_ns = now_ns
        peer.ask_ns = now_ns
        if digest.policies == self._digest.policies:
            peer.policies = self._policies
        if digest.profile == self._digest.profile:
            peer.profile = self._profile
            return
        twins = self._peers_with_digest(digest)
        known = next((twin.profile for twin in twins if twin.profile is not None), None)
        if known is not None:
            self._store_profile(twins, known)
            return
        self._fetching[robot] = peer
        if len(twins) == 1:
            self._request_next_part(robot, peer, now_ns)
        else:
            # The profile is probably on its way from another robot.
            peer.ask_ns += RETRY_NS

    def _on_part(self, robot: str, peer: _Peer, part: ProfilePart, now_ns: int) -> None:
        if peer.digest is None or peer.profile or peer.unreadable:
            return
        if part.offset != len(peer.data) or not part.data:
            return
        peer.data += part.data
        if len(peer.data) < part.size:
            self._request_next_part(robot, peer, now_ns)
            return
        data = bytes(peer.data)
        peer.data = bytearray()
        if profile_digest(data) != peer.digest.profile:
            self._dropped['WRONG_PROFILE'] += 1
            return
        try:
            self._store_profile(self._peers_with_digest(peer.digest), decoded(data))
        except ValueError:
            # Without policies, the peer supports no decision.
            peer.unreadable = True
            peer.policies = _first_known(peer.policies, Policies(()))

    def _peers_with_digest(self, digest: ProfileDigest) -> list[_Peer]:
        """Return the peers that have announced the same profile."""
        peers = self._peers.values()
        return [peer for peer in peers if peer.digest and peer.digest.profile == digest.profile]

    def _store_profile(self, peers: Collection[_Peer], profile: Profile) -> None:
        same = profile.policies == self._profile.policies
        self.policies_differ |= not same
        policies = self._policies if same else Policies(profile.policies)
        for peer in peers:
            peer.profile = profile
            peer.policies = policies

    def _request_next_part(self, robot: str, peer: _Peer, now_ns: int) -> None:
        assert peer.digest is not None
        self._sender.offer(ProfileRequest(len(peer.data)), (robot,), f'profile of {robot}')
        for twin in self._peers_with_digest(peer.digest):
            twin.ask_ns = max(twin.ask_ns, now_ns + RETRY_NS)
        _back_off(peer, now_ns)

    def _peer_state(self, robot: str, now_ns: int) -> _Peer:
        """Return the knowledge of a robot's newest boot."""
        boot = max(self._members.silence(robot, now_ns)[1], self._swim.incarnation(robot))
        peer = self._peers.get(robot)
        if peer is None or peer.boot != boot:
            former = None if peer is None else _first_known(peer.policies, peer.former)
            peer = _Peer(boot, now_ns, now_ns, former)
            self._peers[robot] = peer
            self._fetching.pop(robot, None)
            self._due_ns = now_ns
        return peer

    # -- timers ------------------------------------------------------------------------------------

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Announce this robot's digest, and ask for the missing digests and profiles."""
        self._now_ns = now_ns
        if now_ns >= self._announce_ns:
            self._announce_ns = now_ns + ANNOUNCE_PERIOD_NS
            self._announce_from_ns = now_ns + ANNOUNCE_GAP_NS
            self._sender.gossip_later(self._digest)
        voters = self._raft.membership.voters
        # Each new boot of a peer changes the membership.
        basis = (voters, self._swim.change_count)
        if basis == self._complete_for and self._due_ns is None and not self._fetching:
            return
        self._complete_for = basis
        alive = self._members.alive(now_ns)
        waiting = []
        ask = []
        # At the level agreed, every robot votes.
        for robot in (
            dict.fromkeys((*voters, *self._config.robots)) if self._has_agreed_level else voters
        ):
            if robot == self._config.robot:
                continue
            peer = self._peer_state(robot, now_ns)
            if peer.digest is not None:
                continue
            self._complete_for = None
            if robot not in alive:
                peer.since_ns = now_ns
                peer.ask_ns = now_ns
                continue
            waiting.append(peer)
            if now_ns >= peer.ask_ns:
                ask.append(robot)
                _back_off(peer, now_ns)
        if ask:
            self._sender.offer(replace(self._digest, reply=True), tuple(ask), 'ask for digests')
        for robot, peer in tuple(self._fetching.items()):
            if peer.profile or peer.unreadable:
                del self._fetching[robot]
            elif robot in alive:
                waiting.append(peer)
                if now_ns >= peer.ask_ns:
                    self._request_next_part(robot, peer, now_ns)
        self._due_ns = min((peer.ask_ns for peer in waiting), default=None)
        if len(self._peers) > len(self._config.robots) + self._config.members_max:
            # Guests come and go under any names.
            for robot in self._peers.keys() - {*alive, *voters, *self._config.robots}:
                del self._peers[robot]
                self._fetching.pop(robot, None)

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks, at least 1, until a message is due."""
        due_ns = self._announce_ns if self._due_ns is None else min(self._announce_ns, self._due_ns)
        return ticks_until(due_ns, now_ns, self._config.tick_ns)

    # -- results -----------------------------------------------------------------------------------

    def electorate(self, level: Level, now_ns: int) -> Electorate:
        """Return the policies of the robots that vote at a level."""
        own = self._config.robot
        fused = level is Level.FUSED
        voters = self._config.robots if level is Level.AGREED else self._raft.membership.voters
        alive = self._members.alive(now_ns)
        known: Counter[Policies] = Counter()
        silent = 0
        pending = 0
        for robot in voters:
            if robot == own:
                known[self._policies] += 1
                continue
            peer = self._peer_state(robot, now_ns)
            # A robot that is away may have restarted with another file. The level fused cannot wait
            # for it, and takes the last policies that it had.
            if peer.policies is not None and (fused or robot in alive):
                known[peer.policies] += 1
            elif fused and peer.former is not None:
                known[peer.former] += 1
            elif self._is_in_range(robot, now_ns) and now_ns - peer.since_ns < ANSWER_NS:
                pending += 1
            elif fused:
                silent += 1
        same = known.pop(self._policies, 0)
        unknown = len(voters) - same - known.total() - silent
        return Electorate(
            needed=majority(len(voters)),
            same=same,
            others=tuple(known.items()),
            silent=silent,
            unknown=unknown,
            pending=bool(pending),
        )

    def profile_of(self, robot: str, now_ns: int) -> Profile | None:
        """Return the profile of a peer's newest boot; None if it has not arrived."""
        return self._peer_state(robot, now_ns).profile

    def may_differ_in_leases(self, robot: str) -> bool:
        """Return whether a voter has another `clock_drift` than this robot, or an unknown one."""
        peer = self._peers.get(robot)
        if peer is None or peer.profile is None:
            return True
        return peer.profile.settings.get(LEASE_KEY) != self._profile.settings.get(LEASE_KEY)

    def _is_in_range(self, robot: str, now_ns: int) -> bool:
        return 0 <= self._members.silence(robot, now_ns)[0] <= self._config.peer_timeout_ns

    def status(self) -> dict[str, Any]:
        """Return the differences among the live robots, and the unreadable profiles."""
        own = self._config.robot
        now_ns = self._now_ns
        peers = {r: self._peer_state(r, now_ns) for r in self._members.alive(now_ns) if r != own}
        findings = []
        if unreadable := [robot for robot, peer in peers.items() if peer.unreadable]:
            text = f'this version cannot read the settings of {listed(unreadable)}'
            findings.append(VERSIONS_DIFFER.finding(text, 'update all robots to the same release'))
        profiles = {robot: peer.profile for robot, peer in peers.items() if peer.profile}
        if any(profile is not self._profile for profile in profiles.values()):
            # Imported late, because most swarms have no difference.
            from swarm_consensus.core.members.comparison.differences import differences

            profiles[own] = self._profile
            profiles = {robot: self._with_tunings(profile) for robot, profile in profiles.items()}
            findings += differences(profiles, self._raft.membership.voters, own)
        return {'findings': tuple(findings)}

    def _with_tunings(self, profile: Profile) -> Profile:
        """Return a profile with the log's keys in place of those that they override."""
        tunings = self._in_force.tunings
        overrides = {
            f'subjects.{policy.name}.{key}': tuned
            for policy in profile.policies
            for key, tuned in tuned_keys(policy, tunings.get(policy.name)).items()
        }
        return replace(profile, settings=profile.settings | overrides)


def _back_off(peer: _Peer, now_ns: int) -> None:
    peer.ask_ns = now_ns + min(max(RETRY_NS, (now_ns - peer.since_ns) // 4), RETRY_NS_MAX)


def _first_known(*policies: Policies | None) -> Policies | None:
    return next((policy for policy in policies if policy is not None), None)
