"""The request for the data that only the runtime can read, and its response."""

from __future__ import annotations

from dataclasses import dataclass, field

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.core.storage.port import RecordsCopy


@value
class BackupRequest(FeatureInput):
    """
    Local request for the robot's records.

    :param replicated_state: also return the replicated state, after a linearizable read.
    """

    key: int
    replicated_state: bool
    timeout_ns: int

    def refused_without_log(self, reason: str) -> BackupResponse | None:
        """Refuse to copy the replicated state; the robot's own data needs no log."""
        return BackupResponse(self.key, Status.REFUSED, reason) if self.replicated_state else None


@dataclass(frozen=True)
class BackupResponse(FeatureOutput):
    """
    Response to a `BackupRequest`. The data has no `repr`, which keeps it out of recordings.

    :param robots: all robots that may hold data: those of swarm.yaml and of the log, and live
        guests.
    :param state: a snapshot of the replicated state; empty if it was not requested.
    """

    key: int
    status: Status
    reason: str = ''
    robots: tuple[str, ...] = ()
    state: bytes = field(default=b'', repr=False)
    records: RecordsCopy = field(default_factory=lambda: tuple, repr=False)
