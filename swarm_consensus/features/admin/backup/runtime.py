"""Reads the replicated state and the records for a backup, between two steps of the loop."""

from __future__ import annotations

from dataclasses import dataclass, replace

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.state.snapshots import STEP_WORK, encode_state_in_steps
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.wire.errors import EncodeError
from swarm_consensus.core.radio.wire.stepwise import Steps, advance
from swarm_consensus.features.admin.backup.messages import BackupRequest, BackupResponse

# More than for a snapshot, because a client waits with a timeout.
_STEP_WORK = 2 * STEP_WORK


@dataclass(slots=True)
class _Barrier:
    """A pending linearizable read; `index`, once known, must be applied first."""

    request: BackupRequest
    deadline_ns: int
    index: int | None = None


class BackupFeature(Feature):
    """Runtime feature that answers `BackupRequest`."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._barriers: dict[str, _Barrier] = {}
        # The responses whose state is being encoded, in turn; the node limits their number.
        self._encoding: list[tuple[BackupResponse, Steps[bytes]]] = []

    def handle(self, request: BackupRequest, now_ns: int, outputs: list[Output]) -> None:
        """Respond at once, or start the linearizable read."""
        core = self._core
        if not request.replicated_state:
            outputs.append(self._response(request, now_ns))
        elif reason := core.log_members.unavailable_reason:
            outputs.append(BackupResponse(request.key, Status.REFUSED, reason))
        else:
            request_id = core.request_ids.new_read()
            self._barriers[request_id] = _Barrier(request, now_ns + request.timeout_ns)
            core.raft.read(request_id, max(1, request.timeout_ns // core.config.tick_ns))

    def on_read_confirmed(self, request_id: str, index: int) -> None:
        """Record the index that must be applied."""
        if request_id in self._barriers:
            self._barriers[request_id].index = index

    def on_read_failed(
        self, request_id: str, status: Status, reason: str, outputs: list[Output]
    ) -> None:
        """Fail a request whose read could not be confirmed."""
        if (barrier := self._barriers.pop(request_id, None)) is not None:
            outputs.append(BackupResponse(barrier.request.key, status, reason))

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Answer the requests whose index is applied, or whose deadline has passed."""
        if ticked and self._encoding:
            self._encode(*self._encoding.pop(0), outputs)
        for request_id, barrier in tuple(self._barriers.items()):
            if barrier.index is not None and barrier.index <= self._core.state.index:
                del self._barriers[request_id]
                response = self._response(barrier.request, now_ns)
                self._encode(response, encode_state_in_steps(self._core.state), outputs)
            elif barrier.deadline_ns <= now_ns:
                reason = 'the robot has no contact with a quorum, or lags behind the leader'
                self.on_read_failed(request_id, Status.NO_QUORUM, reason, outputs)

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 while a request is pending."""
        return 1 if self._barriers or self._encoding else NEVER

    def _encode(self, response: BackupResponse, steps: Steps[bytes], outputs: list[Output]) -> None:
        """Encode more of a state, and respond if that was all."""
        try:
            data = advance(steps, _STEP_WORK)
        except EncodeError as error:
            reason = f'the state does not fit into a snapshot: {error}'
            outputs.append(BackupResponse(response.key, Status.REFUSED, reason))
            return
        if data is None:
            self._encoding.append((response, steps))
        else:
            outputs.append(replace(response, state=data))

    def _response(self, request: BackupRequest, now_ns: int) -> BackupResponse:
        core = self._core
        robots = {*core.config.robots, *core.raft.membership.robots, *core.members.alive(now_ns)}
        return BackupResponse(
            request.key,
            Status.DECIDED,
            robots=tuple(sorted(robots)),
            records=core.storage.copy_records(),
        )
