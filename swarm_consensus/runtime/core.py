"""What all features of a robot work with; made once, at its boot."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from random import Random

from swarm_consensus.decision.replicated import ReplicatedState
from swarm_consensus.decision.types import AnyCommand
from swarm_consensus.missions import Registry
from swarm_consensus.protocols.agreement.records import Record
from swarm_consensus.protocols.raft import Raft
from swarm_consensus.runtime.carried_items import CarriedItems
from swarm_consensus.runtime.config import RuntimeConfig
from swarm_consensus.runtime.decision_coordinator import DecisionCoordinator
from swarm_consensus.runtime.log_members import LogMembers
from swarm_consensus.runtime.model_setup import ModelSetup
from swarm_consensus.runtime.peer_tracker import PeerTracker
from swarm_consensus.runtime.proposals import Proposals
from swarm_consensus.runtime.request_ids import RequestIds
from swarm_consensus.runtime.requests import Requests
from swarm_consensus.runtime.robot_searches import RobotSearches
from swarm_consensus.runtime.sender import Sender
from swarm_consensus.runtime.step_interlock import StepInterlock
from swarm_consensus.storage import Storage
from swarm_consensus.storage.chunks import Chunks
from swarm_consensus.transport.codec import Codec
from swarm_consensus.transport.frame import TrafficClass
from swarm_consensus.transport.keys import Keys
from swarm_consensus.transport.signing import Verifier


@dataclass(frozen=True, slots=True, kw_only=True)
class Core:
    """
    The parts of one robot on which its features stand.

    :param incarnation: of this boot.
    :param nonce: 63 random bits, drawn at boot.
    :param now_ns: time at this boot.
    :param random: for all; `random_for` gives a feature its own.
    :param records: what the storage gave back of what this robot keeps besides its log.
    :param records_lost: whether that is not all.
    :param keys: of this robot; None: the swarm has none.
    :param verifier: likewise.
    :param chunks: of models.
    :param missions: the code of missions and activities that this robot has.
    :param carried: what features say by the way of the evidence.
    :param searches: of missions that want a robot.
    :param interlock: keeps mission steps from running during a stop.
    :param commands: reads and writes the commands in the log.
    :param touched: subjects that something has happened to since the last step, at any time.
    :param log_held: returns whether the disk is full and the log stands still.
    :param refusal_reason: returns why this robot takes no proposals that a class of traffic would
        carry; '' if it does.
    """

    config: RuntimeConfig
    incarnation: int
    nonce: int
    now_ns: int
    random: Random
    storage: Storage
    records: Sequence[Record]
    records_lost: bool
    keys: Keys | None
    verifier: Verifier | None
    models: Sequence[ModelSetup]
    chunks: Chunks
    missions: Registry
    raft: Raft
    state: ReplicatedState
    members: PeerTracker
    log_members: LogMembers
    sender: Sender
    deciding: DecisionCoordinator
    requests: Requests
    request_ids: RequestIds
    proposals: Proposals
    carried: CarriedItems
    searches: RobotSearches = field(default_factory=RobotSearches)
    interlock: StepInterlock = field(default_factory=StepInterlock)
    commands: Codec[AnyCommand]
    touched: set[str]
    log_held: Callable[[], bool]
    refusal_reason: Callable[[TrafficClass], str]

    def random_for(self, feature: str) -> Random:
        """Return random numbers that do not depend on what other features draw."""
        return Random(f'{self.nonce}/{feature}')
