"""Restores a robot from its disk, and creates the `Core` that its features share."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields, replace
from random import Random
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.base.reasons import DISK_FULL
from swarm_consensus.core.base.records import RECORDS_LOST_KEY, Record, has_generation
from swarm_consensus.core.decide.coordinator import DecisionCoordinator
from swarm_consensus.core.decide.policy.tuning import PoliciesInForce
from swarm_consensus.core.log.lease_clock import LeaseClock
from swarm_consensus.core.log.log_writer import LogWriter
from swarm_consensus.core.log.proposals import Proposals
from swarm_consensus.core.log.raft.entry import LOG_ID_MAX, UNNAMED_LOG_ID, Restored
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.raft.state import RaftHost
from swarm_consensus.core.log.raft_settings import raft_config
from swarm_consensus.core.log.request_ids import RequestIds
from swarm_consensus.core.log.runtime.log_applier import LogDecoder
from swarm_consensus.core.log.runtime.state_limits import StateLimits
from swarm_consensus.core.log.state.commands import COMMANDS, AnyCommand, format_command
from swarm_consensus.core.log.state.replicated import new_state
from swarm_consensus.core.log.state.snapshots import restore_state
from swarm_consensus.core.log.state.storage_format import STORAGE_FORMAT
from swarm_consensus.core.loop.disk_wait import WatchedStorage
from swarm_consensus.core.loop.interface.core import BootInfo, Core, RobotCredentials
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.ports import Clock, Transport
from swarm_consensus.core.members.admission import Admission
from swarm_consensus.core.members.comparison.exchange import ProfileExchange
from swarm_consensus.core.members.log_members import LogMembers
from swarm_consensus.core.members.peer_tracker import PeerTracker
from swarm_consensus.core.members.runtime.membership_service import MembershipService
from swarm_consensus.core.members.runtime.voter_changes import initialize_log
from swarm_consensus.core.radio.guard import Guard
from swarm_consensus.core.radio.pacing.allowances import Allowances
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.runtime.sender import Sender
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.frame import FrameCounters, TrafficClass
from swarm_consensus.core.radio.wire.hashes import swarm_hash
from swarm_consensus.core.storage.port import Storage

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.key_requests import Decryptor
    from swarm_consensus.core.radio.keys.keyring import Keyring
    from swarm_consensus.core.radio.keys.keys import Keys
    from swarm_consensus.core.storage.generation import GenerationRecord

# Enum member lookup is slow, and this one is needed for every request.
_LOG = TrafficClass.LOG


@dataclass(frozen=True, slots=True, kw_only=True)
class BootOptions:
    """
    The ports, the stored state and the keys with which a robot starts.

    :param storage: storage opened for this robot and swarm; the runtime closes it.
    :param incarnation: number of this boot, from the storage.
    :param restored: state restored from the storage.
    :param before: number of the previous boot according to the storage; None if unknown.
    :param random: random generator, seeded differently for every robot and boot.
    :param records: restored records of this robot's agreement messages and of the shared state.
    :param records_lost: whether some of the records were lost.
    :param keys: this robot's keys; None if the swarm has no keys, so nothing is signed.
    :param keyring: the keyring to keep up to date; by default a new one from `keys`.
    :param codec: codec for the message batches in frames.
    :param commands: codec for the commands in the log.
    :param arguments: arguments for features, as their manifests declare them.
    """

    clock: Clock
    transport: Transport
    storage: Storage
    incarnation: int
    restored: Restored
    random: Random
    records: Sequence[Record] = ()
    records_lost: bool = False
    before: int | None = None
    keys: Keys | None = None
    keyring: Keyring | None = None
    codec: Codec[Any] = MESSAGES
    commands: Codec[AnyCommand] = COMMANDS
    arguments: Mapping[str, Any]

    @classmethod
    def from_keywords(cls, keywords: Mapping[str, Any]) -> BootOptions:
        """Create the options; a keyword that names no field is an argument for a feature."""
        names = {field.name for field in fields(cls)}
        own = {name: value for name, value in keywords.items() if name in names}
        others = {name: value for name, value in keywords.items() if name not in names}
        return cls(**own, arguments=others)


class CoreBuilder:
    """
    Creates the core. The public attributes are the parts that only the loop may use.

    :ivar nonce: the nonce in the header of this robot's frames.
    :ivar restored: the state from which Raft starts.
    :raises StorageFull: if the first membership cannot be written.
    """

    def __init__(self, config: RuntimeConfig, options: BootOptions) -> None:
        now_ns = options.clock.now_ns()
        self._config = config
        self._options = options
        self._generation = _load_generation(options.records)
        self._credentials = _load_credentials(options)
        self._dropped: Counter[str] = Counter()
        self.disk = WatchedStorage(options.storage)
        self.nonce = options.random.getrandbits(63)

        self.restored = initialize_log(config, self.disk, options.incarnation, options.restored)
        if self._generation is not None:
            self.restored = self._generation.start_from(self.restored, config.robot)
        self._boot = self._make_boot_info(now_ns)
        snapshot = self.restored.snapshot
        self._state = new_state()
        if snapshot is not None and snapshot.mark.index:
            restore_state(self._state, snapshot.data)

        self.decoder = LogDecoder(self._state, options.commands, self._dropped)
        state_bytes = 0 if snapshot is None else len(snapshot.data)
        self.limits = StateLimits(self._state, options.commands, state_bytes)
        self.allowances = Allowances()
        self.guard = self._build_guard()

    def build(self) -> tuple[Core, Admission, MembershipService, ProfileExchange]:
        """Return the core, and the parts of the loop on which it depends."""
        config = self._config
        state = self._state
        members = self._build_peer_tracker()
        sender = self._build_sender(members)
        raft = self._build_raft(sender)
        log_writer = LogWriter(self.disk, is_lost=bool(self.restored.hard_state.lost))
        log_members = LogMembers(config, raft)
        admission = Admission(config, raft, members, log_members)
        request_ids = RequestIds(config.robot, self._boot.incarnation)

        def refusal_reason() -> str:
            if reason := log_members.unavailable_reason or admission.exclusion_reason:
                return reason
            return DISK_FULL if log_writer.paused_by_full_disk else sender.overload_reason(_LOG)

        proposals = Proposals(
            config,
            raft,
            state,
            request_ids,
            refusal_reason=refusal_reason,
            commands=self._options.commands,
        )
        swim = MembershipService(
            config,
            self._boot.incarnation,
            members,
            keyring=self._credentials.keyring,
            random=Random(self.nonce),
            forget=self.guard.forget,
        )
        policies = PoliciesInForce(config.policies, len(config.robots))
        profiles = ProfileExchange(
            config,
            raft,
            members,
            sender,
            swim,
            in_force=policies,
            dropped=self._dropped,
            now_ns=self._boot.time_ns,
        )
        coordinator = DecisionCoordinator(
            config, state, request_ids, policies=policies, voters=profiles, dropped=self._dropped
        )
        core = Core(
            config=config,
            boot=self._boot,
            credentials=self._credentials,
            arguments=self._options.arguments,
            random=self._options.random,
            storage=self.disk,
            raft=raft,
            log_writer=log_writer,
            state=state,
            members=members,
            log_members=log_members,
            profile_of=profiles.profile_of,
            sender=sender,
            decryptor=self._build_decryptor(sender),
            coordinator=coordinator,
            request_ids=request_ids,
            proposals=proposals,
            commands=self._options.commands,
            lease_clock=LeaseClock(config.time_period_ns, state.keyvalue.leases.time_ms),
        )
        return core, admission, swim, profiles

    def _make_boot_info(self, now_ns: int) -> BootInfo:
        """Return the facts of this boot, and store that a rejoining robot has lost its records."""
        options = self._options
        is_empty = options.restored.snapshot is None and not options.restored.entries
        records_lost = options.records_lost
        if self._config.rejoin and is_empty and not records_lost:
            # The disk is new, so the agreement records were lost along with the log.
            records_lost = True
            self.disk.write_records((Record(RECORDS_LOST_KEY, b''),))
        generation_mark = self._generation.mark if self._generation else 0
        return BootInfo(
            swarm=swarm_hash(self._config.swarm) ^ generation_mark,
            incarnation=options.incarnation,
            nonce=self.nonce,
            time_ns=now_ns,
            records=options.records,
            records_lost=records_lost,
            disk_is_new=is_empty or bool(self.restored.hard_state.lost),
        )

    def _build_guard(self) -> Guard[object]:
        config = self._config
        is_fenced = self._generation is not None and self._generation.apart
        return Guard(
            robot=config.robot,
            nonce=self.nonce,
            swarm=None if is_fenced else self._boot.swarm,
            robots=config.robots,
            codec=self._options.codec,
            frame_bytes_max=config.frame_bytes_max,
            verifier=self._credentials.verifier,
            counters=FrameCounters(),
            guests_max=config.members_max if config.open_membership else 0,
            macs=self._credentials.macs,
            allowances=self.allowances,
            stations=bool(self._options.arguments.get('stations')),
            station_swarm=swarm_hash(config.swarm),
        )

    def _build_peer_tracker(self) -> PeerTracker:
        keys = self._credentials.keys
        return PeerTracker(
            self._config,
            self._boot.incarnation,
            self.nonce,
            self._boot.time_ns,
            signed=keys is not None,
            liars=keys.public.faults_max if keys and keys.public else 0,
        )

    def _build_sender(self, members: PeerTracker) -> Sender:
        state = self._state
        return Sender(
            self._config,
            swarm=self._boot.swarm,
            incarnation=self._boot.incarnation,
            nonce=self.nonce,
            signer=self._credentials.signer,
            macs=self._credentials.macs,
            cipher=self._credentials.cipher,
            counters=self.guard.counters,
            transport=self._options.transport,
            peers=members,
            dropped=self._dropped,
            applied=lambda: state.index,
            now_ns=self._boot.time_ns,
        )

    def _build_decryptor(self, sender: Sender) -> Decryptor | None:
        cipher = self._credentials.cipher
        if cipher is None:
            return None
        # Imported late, because robots without keys need no cryptography.
        from swarm_consensus.core.radio.keys.key_requests import Decryptor

        return Decryptor(cipher, sender.send_key_frame, self.guard.counters)

    def _build_raft(self, sender: Sender) -> Raft:
        links = sender.links

        def is_in_transit(robot: str, is_snapshot: bool) -> bool:
            return links.has_pieces_in_flight(robot, TrafficClass.BULK if is_snapshot else _LOG)

        host = RaftHost(
            in_transit=is_in_transit,
            lossy=links.lossy,
            continues=self.decoder.is_continuation,
            objection=self.limits.objection,
            opening_command=self._opening_command,
        )
        settings = replace(
            raft_config(self._config),
            new_log_id=max(UNNAMED_LOG_ID + 1, self.nonce & LOG_ID_MAX),
            incarnation=self._boot.incarnation,
        )
        return Raft(settings, self.restored, self._options.random, host)

    def _opening_command(self, last_index: int) -> bytes:
        """Return the entry that raises the log's format, unless this robot has applied one."""
        if self._state.format >= STORAGE_FORMAT:
            return b''
        return self._options.commands.encode(format_command(STORAGE_FORMAT, last_index))


def _load_generation(records: Sequence[Record]) -> GenerationRecord | None:
    if not has_generation(records):
        return None
    # Only a swarm that was recovered or restored needs this module.
    from swarm_consensus.core.storage.generation import stored_generation

    return stored_generation(records)


def _load_credentials(options: BootOptions) -> RobotCredentials:
    keys = options.keys
    if keys is None:
        return RobotCredentials()
    keyring = options.keyring or keys.keyring()
    signer, verifier, macs, cipher = keys.authentication(keyring)
    return RobotCredentials(
        keys=keys, keyring=keyring, signer=signer, verifier=verifier, macs=macs, cipher=cipher
    )
