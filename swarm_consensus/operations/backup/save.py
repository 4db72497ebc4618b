"""
Takes a backup of a running swarm.

One robot captures the replicated state first, and then all others capture their data at once. In
this order, the state refers to no record of a stream that the parts lack.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from datetime import UTC, datetime
from pathlib import Path
import time
from typing import IO
import uuid

import msgspec
from rclpy.node import Node

from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.core.ros.context import make_context, make_executor
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.features.admin.backup.part import PartSummary
from swarm_consensus.operations.backup.archive import (
    Archive,
    ArchiveIndex,
    BackupError,
    finish_archive,
    new_archive,
)
from swarm_consensus.srv import Backup

POLL_S = 0.05
KEEP_ALIVE_S = 20.0
END_TIMEOUT_S = 1.0
# The size of a piece follows the link, so that it arrives long before its request is repeated.
PIECE_BYTES_MIN, PIECE_BYTES_MAX = 4 << 10, 512 << 10
PIECE_S = 0.25

_NOT_FOUND = 'it is not reachable'

Answer = PollingFuture[Backup.Response]


class _Robots:
    """Requests to the service `backup` of any robot, for one backup."""

    def __init__(self, stack: ExitStack, namespaces: Mapping[str, str], timeout_s: float) -> None:
        context = make_context()
        stack.callback(context.try_shutdown)
        self._id = uuid.uuid4().hex
        self._node = Node(
            f'swarm_backup_{self._id[:8]}',
            context=context,
            enable_rosout=False,
            start_parameter_services=False,
        )
        stack.callback(destroy_last_node, self._node)
        self._executor = make_executor(context)
        stack.callback(self._executor.shutdown)
        self._executor.add_node(self._node)
        stack.callback(self._close)
        self._namespaces, self._timeout_s = namespaces, timeout_s
        self._discovery_s = max(timeout_s, DISCOVERY_TIMEOUT_S)
        self._keep_alive_s = time.monotonic() + KEEP_ALIVE_S
        self._connections: dict[str, RobotConnection] = {}

    def connect(self, robot: str) -> RobotConnection:
        """Return the connection to a robot; the first call starts its discovery."""
        if robot not in self._connections:
            self._connections[robot] = RobotConnection(
                self._node,
                robot='',
                namespace=self._namespaces.get(robot, f'/{robot}'),
                discovery_timeout=self._discovery_s,
            )
            self._connections[robot].service_clients(Backup, 'backup')
        return self._connections[robot]

    def is_found(self, robot: str) -> bool:
        """Return whether a robot's service has been discovered."""
        return bool(self.connect(robot).service_clients(Backup, 'backup')[0].service_is_ready())

    def as_found(self, robots: Sequence[str]) -> Iterator[str]:
        """Yield each of the robots that is discovered in time."""
        left, deadline_s = list(robots), time.monotonic() + self._discovery_s
        while left:
            if found := list(filter(self.is_found, left)):
                left.remove(found[0])
                yield found[0]
            elif time.monotonic() < deadline_s:
                self._executor.spin_once(timeout_sec=POLL_S)
            else:
                return

    def ask(self, robot: str, operation: int, timeout_s: float = 0.0, **fields: object) -> Answer:
        """Send a request."""
        return self.connect(robot).ask(
            Backup,
            'backup',
            Backup.Request(operation=operation, backup_id=self._id, **fields),
            convert=lambda response: response,
            otherwise=lambda why: Backup.Response(status=int(Status.UNKNOWN), reason=why),
            timeout=timeout_s or self._timeout_s,
            retry=Resend.READ,
        )

    def wait(self, answer: Answer) -> Backup.Response:
        """Return a successful response; raise BackupError otherwise."""
        while not answer.done():
            self._executor.spin_once(timeout_sec=POLL_S)
            self._keep_alive()
        try:
            response = answer.result()
        except RobotNotFoundError as error:
            raise BackupError(f'{_NOT_FOUND} ({error})') from None
        if response.status == Status.NO_QUORUM:
            # Just after the loss of the quorum, the reason names only the silent leader.
            raise BackupError(f'no quorum confirmed its state ({response.reason})')
        if response.status != Status.DECIDED:
            raise BackupError(response.reason)
        return response

    def captured(self, robot: str, answer: Answer, *, with_state: bool = False) -> PartSummary:
        """Wait for the end of the capture that `answer` began; raise BackupError if it fails."""
        while not (response := self.wait(answer)).ready:
            time.sleep(POLL_S)
            answer = self.ask(robot, Backup.Request.BEGIN, replicated_state=with_state)
        try:
            summary = msgspec.json.decode(response.summary, type=PartSummary)
        except msgspec.DecodeError as error:
            raise BackupError(f"the robot's response is invalid: {error}") from None
        if summary.robot != robot:
            raise BackupError(f'{summary.robot} answers in the namespace of {robot}')
        return summary

    def _keep_alive(self) -> None:
        """Keep the robots from removing their captures while they wait for their turn."""
        if time.monotonic() >= self._keep_alive_s:
            self._keep_alive_s = time.monotonic() + KEEP_ALIVE_S
            for robot in filter(self.is_found, self._connections):
                self.ask(robot, Backup.Request.READ, size_max=1)

    def _close(self) -> None:
        found = list(filter(self.is_found, self._connections))
        ends = [self.ask(robot, Backup.Request.END, END_TIMEOUT_S) for robot in found]
        # A robot that does not get this request removes its capture after a timeout.
        deadline_s = time.monotonic() + END_TIMEOUT_S
        while not all(each.done() for each in ends) and time.monotonic() < deadline_s:
            self._executor.spin_once(timeout_sec=POLL_S)
        for answer in ends:
            answer.cancel()
        for connection in self._connections.values():
            connection.close()


def save(
    path: Path,
    sources: Sequence[str],
    namespaces: Mapping[str, str],
    *,
    swarm: str,
    timeout_s: float,
    allow_missing: bool,
    report: Callable[[str], object],
) -> None:
    """
    Write a verified archive to `path`; on any error, `path` is unchanged.

    :param sources: robots that may supply the replicated state.
    :param namespaces: namespaces by robot; the default is the robot's name.
    :param swarm: the expected name of the swarm; '' accepts any.
    :param timeout_s: how long to wait for each response.
    :param allow_missing: record robots that cannot be read in the archive, instead of failing.
    :param report: receives lines of progress.
    :raises BackupError: the replicated state or a robot cannot be read.
    :raises OSError: the file cannot be written.
    """
    created = datetime.now(UTC).isoformat(timespec='seconds')
    missing: dict[str, str] = {}

    def check_missing() -> None:
        if missing and not allow_missing:
            advice = 'no archive was written; `--allow-missing` writes one without that data'
            raise BackupError(_listed('the data of these robots cannot be read:', missing, advice))

    with new_archive(path) as file, ExitStack() as stack:
        robots = _Robots(stack, namespaces, timeout_s)
        first = _capture_state(robots, sources, swarm)
        others = sorted({*first.robots, *namespaces} - {first.robot})
        answers = {robot: robots.ask(robot, Backup.Request.BEGIN) for robot in others}
        captured = [first]
        for robot, answer in answers.items():
            try:
                captured.append(_of_same_swarm(robots.captured(robot, answer), first))
            except BackupError as error:
                missing[robot] = str(error)
        check_missing()
        parts = []
        for part in captured:
            start = file.tell()
            report(f'reading {part.size:,} bytes of {part.robot}')
            try:
                _download(robots, part, file)
                parts.append(part)
            except BackupError as error:
                if part is first:
                    raise BackupError(f'{part.robot} cannot be read: {error}') from None
                file.truncate(file.seek(start))
                missing[part.robot] = str(error)
                check_missing()
        finish_archive(file, ArchiveIndex(first.swarm, created, tuple(parts), missing))
        Archive(file)


def _capture_state(robots: _Robots, sources: Sequence[str], swarm: str) -> PartSummary:
    failures = dict.fromkeys(sources, _NOT_FOUND)
    for robot in robots.as_found(sources):
        try:
            answer = robots.ask(robot, Backup.Request.BEGIN, replicated_state=True)
            summary = robots.captured(robot, answer, with_state=True)
        except BackupError as error:
            failures[robot] = str(error)
        else:
            if swarm in ('', summary.swarm):
                return summary
            failures[robot] = f'the robot belongs to the swarm {summary.swarm}'
    advice = 'no archive was written; `swarm doctor` looks for the cause'
    raise BackupError(_listed('no robot can supply the replicated state:', failures, advice))


def _of_same_swarm(part: PartSummary, first: PartSummary) -> PartSummary:
    if part.swarm != first.swarm:
        raise BackupError(f'the robot belongs to the swarm {part.swarm}')
    if part.generation != first.generation:
        raise BackupError(f'the robot belongs to another generation than {first.robot}')
    return part


def _download(robots: _Robots, part: PartSummary, file: IO[bytes]) -> None:
    offset, size_max = 0, 4 * PIECE_BYTES_MIN
    while offset < part.size:
        asked_s = time.monotonic()
        answer = robots.ask(part.robot, Backup.Request.READ, offset=offset, size_max=size_max)
        data = robots.wait(answer).data
        if not 0 < len(data) <= part.size - offset:
            raise BackupError(f'the data does not have the announced size of {part.size} bytes')
        offset += file.write(data)
        fast = time.monotonic() - asked_s < PIECE_S
        size_max = min(
            max(size_max * 2 if fast else size_max // 2, PIECE_BYTES_MIN), PIECE_BYTES_MAX
        )


def _listed(title: str, reasons: Mapping[str, str], advice: str) -> str:
    return '\n'.join([title, *(f'  {robot}: {why}' for robot, why in reasons.items()), advice])
