"""Interface of the feature that decides subjects at the level AGREED."""

from __future__ import annotations

from collections.abc import Collection
from typing import Protocol

from swarm_consensus.core.decide.beliefs.messages import (
    BeliefSeen,
    DecisionReadRequest,
    ProposeRequest,
)
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.events import Output


class AgreedRequestHandler(Protocol):
    """Takes the validated beliefs and requests about subjects at this level."""

    @property
    def decided(self) -> list[str]:
        """Return the subjects that have a decision in force."""

    def on_belief(self, belief: BeliefSeen, now_ns: int) -> bool:
        """Process a belief of this robot and return whether it was accepted."""

    def propose(self, request: ProposeRequest, now_ns: int, outputs: list[Output]) -> None:
        """Accept a proposal, or respond to it immediately."""

    def read(self, request: DecisionReadRequest, now_ns: int, outputs: list[Output]) -> None:
        """Accept a linearizable read of a subject."""

    def no_quorum_reason(self, alive: Collection[str]) -> str:
        """Return why too few robots are reachable, or '' if there are enough."""


class AgreedLevel(Feature):
    """Base class of that feature; a robot has it if any subject has this level."""

    subjects: AgreedRequestHandler

    @property
    def tolerated_liars(self) -> int:
        """Return how many lying robots this level must withstand; 0 if it is not used."""
        raise NotImplementedError

    @property
    def paused_by_full_disk(self) -> bool:
        """Return whether this level is paused because the disk is full."""
        raise NotImplementedError

    @property
    def state_hash(self) -> int:
        """Return the hash of this level's state, which heartbeats carry."""
        raise NotImplementedError

    @property
    def due_ns(self) -> int | None:
        """Return when the loop must wake up between two ticks; None if it need not."""
        raise NotImplementedError

    def retransmit_stalled(self) -> None:
        """Retransmit the stalled agreements."""
        raise NotImplementedError

    def compare_state_hash(self, peer: str, peer_hash: int) -> None:
        """Process the hash in a peer's heartbeat."""
        raise NotImplementedError
