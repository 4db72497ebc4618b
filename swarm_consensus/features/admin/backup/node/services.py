"""The service `backup`. A client may repeat each request."""

from __future__ import annotations

from array import array
from concurrent.futures import Future
from pathlib import Path
import time
from typing import Any

import msgspec
from rclpy.clock import Clock, ClockType
from rclpy.timer import Timer

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.patches.parking import YieldingFuture
from swarm_consensus.features.admin.backup.capture import CaptureFailure, PartCapture
from swarm_consensus.features.admin.backup.messages import BackupRequest, BackupResponse
from swarm_consensus.features.admin.backup.part import PartSummary
from swarm_consensus.srv import Backup

CAPTURES_MAX = 4
PIECE_BYTES_MAX = 512 << 10
# A capture is removed when its client has been silent for this long.
IDLE_S = 120.0


class BackupServices(NodePart):
    """
    Serves the parts of this robot.

    :param staging: name of the directory for captured files, within the robot's directory.
    """

    def __init__(self, context: PartContext, staging: str) -> None:
        super().__init__(context)
        self._config, self._failed, self._staging = context.config, context.failed, staging
        self._boot: tuple[Path, int] | None = None
        self._captures: dict[str, PartCapture] = {}
        self._used_s: dict[str, float] = {}
        self._timer: Timer | None = None

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Note the directory, now that this robot has locked it."""
        self._boot = folder, incarnation
        return {}

    def end(self) -> None:
        """Remove all captures."""
        super().end()
        self._boot = None
        for backup_id in tuple(self._captures):
            self._close(backup_id)
        if self._timer is not None:
            self._node.destroy_timer(self._timer)
            self._timer = None

    async def on_request(
        self, request: Backup.Request, response: Backup.Response
    ) -> Backup.Response:
        """Answer a request of any operation."""
        if request.backup_id in self._captures:
            self._used_s[request.backup_id] = time.monotonic()
        result: PartSummary | CaptureFailure | bytes | None = None
        if request.operation == request.BEGIN:
            result = await self._begin(request)
        elif request.operation == request.READ:
            result = await self._read(request)
        elif request.operation == request.END:
            self._close(request.backup_id)
        else:
            result = CaptureFailure(Status.REFUSED, f'there is no operation {request.operation}')
        response.status = int(Status.DECIDED)
        if isinstance(result, CaptureFailure):
            response.status, response.reason = int(result.status), result.reason
        elif isinstance(result, PartSummary):
            response.ready, response.summary = True, msgspec.json.encode(result).decode()
        elif result is not None:
            response.data = array('B', result)
        return response

    async def _begin(self, request: Backup.Request) -> PartSummary | CaptureFailure | None:
        backup_id, config = request.backup_id, self._config
        if backup_id in self._captures:
            return self._captures[backup_id].outcome
        if self._boot is None:
            return CaptureFailure(Status.REFUSED, INACTIVE)
        if len(self._captures) >= CAPTURES_MAX:
            reason = f'{CAPTURES_MAX} backups are in progress; try again in {IDLE_S:g} s'
            return CaptureFailure(Status.REFUSED, reason)
        folder, incarnation = self._boot
        capture = PartCapture(
            folder, folder / self._staging, config.swarm, config.robot, incarnation
        )
        self._captures[backup_id], self._used_s[backup_id] = capture, time.monotonic()
        if self._timer is None:
            clock = Clock(clock_type=ClockType.STEADY_TIME)
            self._timer = self._node.create_timer(IDLE_S / 4, self._expire, self._group, clock)
        answer = await self._ask(
            lambda key: BackupRequest(key, request.replicated_state, duration_ns(request.timeout))
        ) or BackupResponse(0, Status.REFUSED, INACTIVE)
        if self._captures.get(backup_id) is not capture:
            return CaptureFailure(Status.REFUSED, 'the backup was ended')
        capture.stage(answer).add_done_callback(self._check)
        return None

    async def _read(self, request: Backup.Request) -> bytes | CaptureFailure | None:
        capture = self._captures.get(request.backup_id)
        if capture is None:
            reason = f'the robot has restarted, or the backup was idle for {IDLE_S:g} s'
            return CaptureFailure(Status.REFUSED, reason)
        piece: YieldingFuture[bytes | CaptureFailure] = YieldingFuture()
        capture.read(
            request.offset,
            min(request.size_max or PIECE_BYTES_MAX, PIECE_BYTES_MAX),
            lambda result: self._requests.call_in_order(piece.set_result, result),
        ).add_done_callback(self._check)
        return await piece

    def _check(self, work: Future[Any]) -> None:
        """Report an unexpected error of the thread."""
        if isinstance(error := work.exception(), Exception):
            self._failed(error)

    def _expire(self) -> None:
        for backup_id, used_s in tuple(self._used_s.items()):
            if time.monotonic() - used_s > IDLE_S:
                self._close(backup_id)

    def _close(self, backup_id: str) -> None:
        if backup_id in self._captures:
            del self._used_s[backup_id]
            self._captures.pop(backup_id).close()
