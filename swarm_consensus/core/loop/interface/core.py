"""Components shared by all features of a robot; created once at boot."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING, Any, TypeVar

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.decide.coordinator import DecisionCoordinator
from swarm_consensus.core.decide.pending_requests import Requests
from swarm_consensus.core.log.lease_clock import LeaseClock
from swarm_consensus.core.log.log_writer import LogWriter
from swarm_consensus.core.log.proposals import Proposals
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.request_ids import RequestIds
from swarm_consensus.core.log.state.commands import AnyCommand
from swarm_consensus.core.log.state.replicated import ReplicatedState
from swarm_consensus.core.loop.interface.carried_items import CarriedItems
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.loop.values.profile import Profile
from swarm_consensus.core.members.log_members import LogMembers
from swarm_consensus.core.members.peer_tracker import PeerTracker
from swarm_consensus.core.radio.runtime.sender import Sender
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.storage.port import Storage

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.cipher import Cipher
    from swarm_consensus.core.radio.keys.key_requests import Decryptor
    from swarm_consensus.core.radio.keys.keyring import Keyring
    from swarm_consensus.core.radio.keys.keys import Keys
    from swarm_consensus.core.radio.keys.macs import Macs
    from swarm_consensus.core.radio.keys.signing import Signer, Verifier

SharedT = TypeVar('SharedT')


@dataclass(slots=True)
class StepInterlock:
    """
    Interlock between the feature that stops the robot and the features that move it.

    :param stopped: describes the stops active on this robot; '' if there are none.
    :param stop_names: the names of these stops; each change replaces the tuple.
    :param parked: why all robots must park; '' if they need not.
    :param may_start: given the time, returns whether a step that is not harmless may start.
    :param on_change: called as soon as `paused` has changed.
    :param busy: returns whether a step that is not harmless, or its orphaned goal, may be running.
    """

    stopped: str = ''
    stop_names: tuple[str, ...] = ()
    parked: str = ''
    may_start: Callable[[int], bool] = lambda now_ns: True
    on_change: Callable[[list[Output]], None] = lambda outputs: None
    busy: Callable[[], bool] = lambda: False

    @property
    def paused(self) -> str:
        """Why the work of all robots waits, or ''."""
        return self.stopped or self.parked


@dataclass(frozen=True, slots=True, kw_only=True)
class BootInfo:
    """
    The facts that are fixed when a robot starts.

    :param swarm: the `swarm` in the header of this robot's frames to other robots.
    :param incarnation: the number of this boot.
    :param nonce: 63 random bits.
    :param time_ns: the time of this boot.
    :param records: records restored from storage, which are persisted separately from the log.
    :param records_lost: whether some of the records were lost.
    :param disk_is_new: whether the robot has no stored history: it is new, replaced or damaged.
    """

    swarm: int
    incarnation: int
    nonce: int
    time_ns: int
    records: Sequence[Record]
    records_lost: bool
    disk_is_new: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class RobotCredentials:
    """
    The means to protect frames and evidence; all are None if the swarm has no keys.

    :param keys: this robot's keys.
    :param keyring: the valid keys and their roles, which `verifier`, `macs` and `cipher` follow.
    """

    keys: Keys | None = None
    keyring: Keyring | None = None
    signer: Signer | None = None
    verifier: Verifier | None = None
    macs: Macs | None = None
    cipher: Cipher | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Core:
    """
    Shared components on which a robot's features are built.

    :param random: shared random generator; `random_for` gives a feature its own.
    :param arguments: the keyword arguments of `RobotRuntime` that are meant for features.
    :param profile_of: takes a peer and the time; returns its profile, or None if it is unknown.
    :param decryptor: None if the swarm has no keys.
    :param carried: feature items carried by the evidence relay.
    :param interlock: keeps mission steps from running during a stop.
    :param commands: codec for the commands in the log.
    :param touched: subjects that have changed since the last step.
    """

    config: RuntimeConfig
    boot: BootInfo
    random: Random
    storage: Storage
    credentials: RobotCredentials
    arguments: Mapping[str, Any]
    raft: Raft
    log_writer: LogWriter
    state: ReplicatedState
    members: PeerTracker
    log_members: LogMembers
    profile_of: Callable[[str, int], Profile | None]
    sender: Sender
    decryptor: Decryptor | None
    coordinator: DecisionCoordinator
    requests: Requests = field(default_factory=Requests)
    request_ids: RequestIds
    proposals: Proposals
    carried: CarriedItems = field(default_factory=CarriedItems)
    lease_clock: LeaseClock
    interlock: StepInterlock = field(default_factory=StepInterlock)
    commands: Codec[AnyCommand]
    touched: set[str] = field(default_factory=set)
    _shared: dict[type[Any], Any] = field(default_factory=dict)

    def shared(self, kind: type[SharedT]) -> SharedT:
        """Return this robot's only instance of a class through which features cooperate."""
        instance: SharedT = self._shared.setdefault(kind, kind())
        return instance

    def random_for(self, feature: str) -> Random:
        """Return a random generator that is independent of other features."""
        return Random(f'{self.boot.nonce}/{feature}')
