"""
Read-only access to a robot's internals: the only code that bypasses the runtime's API.

The invariants concern Raft's private state: role, term, commit index and applied entries. The
public API is not used, because an inspection must have no side effects and be cheap enough to run
after each step.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.tuning import PolicyTuning
from swarm_consensus.core.decide.values.types import Decision, Vote
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.raft.errors import InvariantError
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.features.agreed.protocol.agreement import Agreement
from swarm_consensus.features.agreed.protocol.broadcast import PieceRules
from swarm_consensus.features.agreed.runtime.feature import AgreedFeature
from swarm_consensus.features.fleet.missions.protocol.state import with_missions
from swarm_consensus.features.keyvalue.runtime import RANGE_VALUE_BYTES_MAX
from swarm_consensus.features.shared_state.protocol.operations import SharedItem
from swarm_consensus.features.shared_state.protocol.state import items_at
from swarm_consensus.features.shared_state.runtime.feature import SharedFeature
from swarm_consensus.features.stop.protocol.messages import Order, Series
from swarm_consensus.features.stop.protocol.releases import StopReleases
from swarm_consensus.features.tuning.protocol import TuningTable


class Probe:
    """A view of one boot of one robot."""

    __slots__ = (
        '_agreed',
        '_coordinator',
        '_features',
        '_members',
        '_raft',
        '_robots',
        '_state',
        '_log_writer',
    )

    def __init__(self, runtime: RobotRuntime) -> None:
        self._raft = runtime._core.raft
        self._members = runtime._core.members
        self._coordinator = runtime._core.coordinator
        self._state = runtime.state
        self._log_writer = runtime._core.log_writer
        self._robots = len(runtime._core.config.robots) + runtime._core.config.guest
        self._features = runtime.features
        self._agreed = runtime.features.loaded(AgreedFeature)

    @property
    def _agreement(self) -> Agreement:
        assert self._agreed is not None, 'no subject has the level `agreed`'
        return self._agreed.agreement

    @property
    def _shared(self) -> SharedFeature:
        return self._features.load(SharedFeature)

    @property
    def name(self) -> str:
        """Return the name of the robot."""
        return self._raft._state.robot

    def follow_returns(self, receive: Callable[[str, Sequence[Vote]], None]) -> None:
        """Pass on the subject and the recorded evidence of each decision that returns."""

        def on_votes(
            decision: Decision,
            policy: Policy,
            votes: Iterable[Vote],
            exact: bool,
            *,
            is_return: bool = False,
        ) -> None:
            if is_return:
                receive(decision.subject, tuple(votes))

        self._coordinator.vote_listeners.append(on_votes)

    def look(self) -> tuple[Role, int, int, int]:
        """Return role, term, commit index, and the index of the last entry applied."""
        raft = self._raft
        return raft.role, raft.term, raft.commit_index, self._state.index

    @property
    def digest(self) -> str:
        """Return the digest of the state."""
        return self._state.digest

    def keys(self, first: str, last: str, count_max: int) -> tuple[int, frozenset[str]]:
        """Return the index of the last entry applied, and the keys of a range."""
        page = self._state.keyvalue.range(first, last, count_max, RANGE_VALUE_BYTES_MAX)
        return self._state.index, frozenset(item.key for item in page.items)

    @property
    def released_stops(self) -> Mapping[Series, Order]:
        """Return the last stop of each series that the applied log has released."""
        return self._state.of(StopReleases).ended

    @property
    def missions(self) -> int:
        """Return how many missions are running."""
        return len(with_missions(self._state).missions.running)

    def policy(self, subject: str) -> Policy | None:
        """Return the policy by which the robot judges a subject."""
        return self._coordinator.policies.find(subject)

    def tuning(self, subject: str) -> PolicyTuning | None:
        """Return the tuning of a subject in the applied log."""
        return self._state.of(TuningTable).tunings.get(subject)

    def has_ended(self, mission: str) -> bool:
        """Return whether the robot has applied the end of a mission."""
        row = with_missions(self._state).missions.get(mission)
        return row is not None and row.status.closed

    @property
    def lost(self) -> bool:
        """Return whether this robot lost its log and no membership change has handled that yet."""
        return bool(self._raft.lost_log_token)

    @property
    def listens(self) -> bool:
        """Return whether this robot is still probing for its name and not yet participating."""
        return self._members.name_claim.probing

    @property
    def stands_still(self) -> bool:
        """Return whether any component is blocked by a full disk."""
        shared = self._features.loaded(SharedFeature)
        return (
            self._log_writer.paused_by_full_disk
            or self.agreed_held
            or (shared is not None and shared.held)
        )

    @property
    def agrees(self) -> bool:
        """Return whether any subject uses the `agreed` level."""
        return self._agreed is not None and self._agreed.used

    @property
    def agreed_held(self) -> bool:
        """Return whether the `agreed` level is blocked by a full disk."""
        return self._agreed is not None and self._agreed.paused_by_full_disk

    @property
    def forgot_what_it_said(self) -> bool:
        """Return whether this robot lost its statements in agreements that may still be open."""
        return self.agrees and self._agreement.is_recovering

    @property
    def place(self) -> int:
        """Return this robot's index in the sorted list of robots."""
        return self._agreement.robots.index(self.name)

    @property
    def state_hash(self) -> int:
        """Return a hash of this robot's settled state at the `agreed` level."""
        return 0 if self._agreed is None else self._agreed.state_hash

    @property
    def faults_max(self) -> int:
        """Return how many faulty robots the `agreed` level tolerates; all if it is unused."""
        if self.agrees:
            return self._agreement.config.thresholds.faults
        return self._robots

    @property
    def pieces(self) -> PieceRules:
        """Return the rules for splitting agreement inputs into pieces."""
        return self._agreement.config.pieces

    def settled(self) -> Iterator[tuple[str, int, tuple[tuple[int, bytes], ...]]]:
        """Yield (name, newest epoch, recent epochs with outcome hashes) for each subject."""
        for subject in () if self._agreed is None else self._agreement._subjects:
            yield subject.name, subject.settled, subject.recent

    @property
    def shared_state(self) -> bytes:
        """Return the canonical encoding of the shared state."""
        return self._shared.replica.state.encode()

    @property
    def shared_level(self) -> int:
        """Return the level up to which the shared state's history is settled."""
        return self._shared.replica.level

    def shared_items(self, key: str) -> tuple[SharedItem, ...]:
        """Return the items under a key of the shared state."""
        return items_at(self._shared.replica.state, key)

    @property
    def shared_keys(self) -> list[str]:
        """Return the keys of the shared state."""
        return self._shared.replica.state.keys()

    @property
    def end(self) -> tuple[int, int]:
        """Return (term, index) of the last entry of the log."""
        log = self._raft._state.log
        return log.last_term, log.last_index

    def membership_at(self, index: int) -> Membership:
        """Return the membership at an entry, or the current one if that is no longer known."""
        try:
            return self._raft._state.memberships.at(index)
        except InvariantError:
            return self._raft.membership

    @property
    def membership(self) -> Membership:
        """Return this robot's current membership."""
        return self._raft.membership
