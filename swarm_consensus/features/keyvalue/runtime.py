"""Serves local key-value requests: changes, range reads and watches."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from swarm_consensus.core.base.reasons import EXPIRED, TOO_MANY_WAIT
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.proposals import TIMEOUT_NEEDED, WAITING_MAX, OperationKind
from swarm_consensus.core.log.state.commands import TransactionCommand, keyvalue_command
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.keyvalue.messages import (
    KeyValueInput,
    KeyValueRequest,
    KeyValueResponse,
    RangeRequest,
    RangeResponse,
    TransactionRequest,
    WatchAck,
    WatchBegun,
    WatchNotification,
    WatchRequest,
)
from swarm_consensus.features.keyvalue.protocol.operations import (
    RESERVED_PREFIX,
    Delete,
    Event,
    KeyOperation,
    Operation,
    Put,
    Result,
    ResultStatus,
    Transaction,
)
from swarm_consensus.features.keyvalue.protocol.watch import Watches

# Limits of one range response; the reader continues after the last key.
RANGE_COUNT_MAX = 10_000
RANGE_VALUE_BYTES_MAX = 1_000_000

REASONS = {
    ResultStatus.CONFLICT: 'precondition failed: the version, index or value of the key differs',
    ResultStatus.NOT_FOUND: 'there is no such key',
    ResultStatus.LEASE_NOT_FOUND: 'there is no such lease: it has ended or never existed',
    ResultStatus.LEASE_EXISTS: 'a lease with this id already exists',
    ResultStatus.FULL: 'the key-value store is full',
    ResultStatus.INVALID: 'the key, the value or the ttl is out of range',
    ResultStatus.SESSION_EXPIRED: EXPIRED,
}


@dataclass(slots=True)
class _Range:
    """A pending linearizable range read; `index`, once known, must be applied first."""

    request: RangeRequest
    deadline_ns: int
    index: int | None = None


KEY_VALUE = OperationKind(
    keyvalue_command,
    KeyValueResponse,
    Result,
    ResultStatus.DONE,
    REASONS,
    # This is by far the most frequent operation.
    applied_as_made=True,
)


def _transaction_command(
    request_id: str, transaction: Transaction, acked: int, base_index: int
) -> TransactionCommand:
    return TransactionCommand(request_id, acked, base_index, transaction)


TRANSACTION = OperationKind(
    _transaction_command,
    KeyValueResponse,
    Result,
    ResultStatus.DONE,
    {
        **REASONS,
        ResultStatus.CONFLICT: 'precondition failed: the version, index or value of a key differs',
    },
)


class KeyValueRequests(Feature):
    """Runtime feature that handles local requests to the key-value store."""

    def __init__(self, core: Core) -> None:
        self._config = core.config
        self._log_members = core.log_members
        self._raft = core.raft
        self._state = core.state
        self._request_ids = core.request_ids
        self._proposals = core.proposals
        self._watches = Watches(self._state.index + 1)
        self._ranges: dict[str, _Range] = {}

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 while a range read is pending; watches need no ticks."""
        return 1 if self._ranges else NEVER

    # -- requests ----------------------------------------------------------------------------------

    def handle(self, request: KeyValueInput, now_ns: int, outputs: list[Output]) -> None:
        """Accept a request, or respond to it immediately."""
        # This is by far the most frequent operation.
        if isinstance(request, KeyValueRequest):
            reason = self._key_refusal(request.operation, own=request.key < 0)
            self._proposals.request(KEY_VALUE, request, now_ns, outputs, reason)
        elif isinstance(request, TransactionRequest):
            reasons = map(self._key_refusal, request.operation.operations)
            reason = next(filter(None, reasons), '')
            self._proposals.request(TRANSACTION, request, now_ns, outputs, reason)
        elif isinstance(request, RangeRequest):
            self._range(request, now_ns, outputs)
        elif isinstance(request, WatchRequest):
            self._watch(request, outputs)
        elif isinstance(request, WatchAck):
            self._watches.taken(request.key, request.count)
            self._tell(outputs)
        else:
            self._watches.cancel(request.key)

    def put_reserved(self, key: str, value: bytes) -> None:
        """See `Feature`."""
        self._proposals.propose(KEY_VALUE, Put(key, value), lambda outcome: None)

    def _key_refusal(self, operation: Operation | KeyOperation, own: bool = False) -> str:
        """Return why an operation is refused, or ''; `own` marks internal operations."""
        if isinstance(operation, Put) and len(operation.value) > self._config.value_bytes_max:
            return (
                f'the value has {len(operation.value)} bytes, value_bytes_max allows '
                f'{self._config.value_bytes_max}'
            )
        if (
            not own
            and isinstance(operation, (Put, Delete))
            and operation.key.startswith(RESERVED_PREFIX)
        ):
            return f"the keys that begin with '{RESERVED_PREFIX}' are reserved"
        return ''

    def _range(self, request: RangeRequest, now_ns: int, outputs: list[Output]) -> None:
        reason = self._log_members.unavailable_reason
        if not request.linearizable and not reason:
            outputs.append(self._read(request))
            return
        if not reason and request.timeout_ns <= 0:
            reason = TIMEOUT_NEEDED
        if (
            not reason
            and self._proposals.pending_user_commands(KEY_VALUE) + len(self._ranges) >= WAITING_MAX
        ):
            reason = TOO_MANY_WAIT
        if reason:
            outputs.append(RangeResponse(request.key, Status.REFUSED, reason, 0))
            return
        request_id = self._request_ids.new_read()
        self._ranges[request_id] = _Range(request, now_ns + request.timeout_ns)
        self._raft.read(request_id, self._ticks(request.timeout_ns))

    def _read(self, request: RangeRequest) -> RangeResponse:
        count_max = min(request.count_max, RANGE_COUNT_MAX)
        page = self._state.keyvalue.range(
            request.first, request.last, count_max, RANGE_VALUE_BYTES_MAX
        )
        index = self._state.index
        return RangeResponse(request.key, Status.DECIDED, '', index, page.items, page.more)

    def _watch(self, request: WatchRequest, outputs: list[Output]) -> None:
        from_index = request.from_index or self._state.index + 1
        refused = self._watches.add(request.key, request.first, request.last, from_index)
        if refused is not None:
            outputs.append(refused)
            return
        outputs.append(WatchBegun(request.key, from_index))
        self._tell(outputs)

    def _ticks(self, duration_ns: int) -> int:
        return max(1, duration_ns // self._config.tick_ns)

    # -- results from the log ----------------------------------------------------------------------

    def needs_time(self) -> bool:
        """Return whether there are leases."""
        return len(self._state.keyvalue.leases) > 0

    def on_read_confirmed(self, request_id: str, index: int) -> None:
        """Record that a range read may be answered once `index` is applied."""
        if request_id in self._ranges:
            self._ranges[request_id].index = index

    def on_read_failed(
        self, request_id: str, status: Status, reason: str, outputs: list[Output]
    ) -> None:
        """Fail a range read that could not be confirmed."""
        waiting = self._ranges.pop(request_id, None)
        if waiting is not None:
            outputs.append(RangeResponse(waiting.request.key, status, reason, 0))

    def on_commits_applied(self, changed: Sequence[Event], outputs: list[Output]) -> None:
        """Answer the range reads whose index is now applied, and notify the watches."""
        if changed:
            outputs.extend(
                self._watches.happened(
                    [event for event in changed if not event.key.startswith(RESERVED_PREFIX)]
                )
            )
        if self._ranges:
            index = self._state.index
            ready = [
                request_id
                for request_id, waiting in self._ranges.items()
                if waiting.index is not None and waiting.index <= index
            ]
            for request_id in ready:
                outputs.append(self._read(self._ranges.pop(request_id).request))
        if self._watches.news:
            self._tell(outputs)

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Close the watches whose events were skipped by a snapshot."""
        outputs.extend(self._watches.jumped(self._state.index))

    def expire(self, now_ns: int, outputs: list[Output]) -> None:
        """Expire overdue range reads; the log itself expires changes."""
        if not self._ranges:
            return
        late = [key for key, waiting in self._ranges.items() if waiting.deadline_ns <= now_ns]
        for request_id in late:
            if self._raft.status().has_quorum:
                self.on_read_failed(
                    request_id, Status.UNKNOWN, 'no answer from the leader in time', outputs
                )
            else:
                reason = 'this robot is not in contact with a quorum of the voters'
                self.on_read_failed(request_id, Status.NO_QUORUM, reason, outputs)

    def _tell(self, outputs: list[Output]) -> None:
        for key, events in self._watches.take():
            outputs.append(WatchNotification(key, events))
