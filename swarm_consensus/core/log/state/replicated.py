"""
The replicated state, driven by the log: decisions, keys, leases and request ids.

The state is deterministic because `apply` depends only on the entries. The digest is a hash chain
over them, so two robots can compare their entire history in 32 bytes. Equal logs give equal states,
and equal states give equal images.

Exactly-once semantics: a command may reach the log several times, through retries by the log or by
a client that reuses its request ID. It is applied at most once, and duplicates get the first
outcome while it is retained. After that, they are refused as expired. docs/request-ids.md states
the limits.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
import hashlib
import struct
from typing import Any, ClassVar, TypeVar

from swarm_consensus.core.base.images import ImageError, RowMaker, rows_now
from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.ledger import Ledger, decision_bytes, decision_row
from swarm_consensus.core.decide.values.types import Command, Decision
from swarm_consensus.core.log.state.commands import (
    REPLICATED_TYPES,
    AnyCommand,
    ForgetCommand,
    ForgetStep,
    KeyValueCommand,
    TimeCommand,
    TransactionCommand,
)
from swarm_consensus.core.log.state.deduplication import Deduplication
from swarm_consensus.core.log.state.image import (
    DIGEST_BYTES,
    AdapterImage,
    AnyImage,
    CoreImage,
    PlacedOutcome,
    StateImageWithClientIds,
    StateImageWithTypes,
    TypeImage,
    core_outcomes,
    result_row,
)
from swarm_consensus.core.log.state.image import Outcome as Outcome
from swarm_consensus.core.log.state.replicated_type import OperationCommand, ReplicatedType
from swarm_consensus.core.log.state.sessions import SessionAdmission
from swarm_consensus.core.log.state.storage_format import FORMAT_KEY, parse_format, rules_of
from swarm_consensus.core.manifest import state_adapter
from swarm_consensus.features.keyvalue.protocol.operations import (
    RESERVED_PREFIX,
    Put,
    Result,
    ResultStatus,
)
from swarm_consensus.features.keyvalue.protocol.operations import Event as Event
from swarm_consensus.features.keyvalue.protocol.store import KeyValueStore as KeyValueStore

# Index and term of an entry in the digest.
_INDEX_AND_TERM = struct.Struct('>QQ')
_EMPTY_HASH = hashlib.blake2b(digest_size=DIGEST_BYTES)
_RESULT_BYTES = 100
# Enum member lookups are slow, and these are used for every entry.
_NEW = SessionAdmission.NEW
_DONE = ResultStatus.DONE

# Commands that a client requests once and that get a response.
RequestCommand = Command | KeyValueCommand | TransactionCommand | OperationCommand
TypeT = TypeVar('TypeT', bound=ReplicatedType)


@value
class Applied:
    """
    Result of applying one command.

    :param outcome: outcome of the first entry with this request ID: a Decision for a Command, a
        Result for a KeyValueCommand or TransactionCommand, an OperationOutcome for an
        OperationCommand, None for a TimeCommand or a ForgetCommand.
    :param fresh: whether this entry took effect; False if it was refused or a duplicate.
    :param events: key changes, in order.
    :param records: the changed records of the state adapter's tables, in order.
    :param forgotten: subjects whose decisions were removed.
    """

    request_id: str
    outcome: Outcome | None
    fresh: bool
    events: Sequence[Event] = ()
    records: Sequence[Any] = ()
    forgotten: Sequence[str] = ()


class ReplicatedState(ABC):
    """
    All state that is derived from the log; `new_state` creates it.

    Features add to it as replicated types. Those that are older than that mechanism have fixed
    places in the released formats, which a subclass fills: the `StateAdapter` of a manifest.

    :cvar image_types: the classes of the adapter's images, by their number in a snapshot.
    :cvar types: the replicated types that the features declare, by number.
    :ivar ledger: the decisions.
    :ivar keyvalue: the key-value store.
    :ivar index: index of the last applied entry.
    :ivar term: term of the last applied entry.
    :ivar format: storage format of the log at that entry (storage_format.py).
    :ivar rules: the rules of that format, for the next entry.
    """

    image_types: ClassVar[Mapping[int, type[AdapterImage]]]
    types: ClassVar[Mapping[int, type[ReplicatedType]]] = REPLICATED_TYPES

    def __init__(self) -> None:
        self.ledger = Ledger()
        self.keyvalue = KeyValueStore()
        self.index = 0
        self.term = 0
        self.format = 1
        self.rules = rules_of(1)
        self._tables: dict[type[ReplicatedType], ReplicatedType] = {
            kind: kind() for kind in self.types.values()
        }
        self._type_of = {kind.command: kind for kind in self.types.values()}
        self._requests = Deduplication(_outcome_bytes)
        self._digest = bytes(DIGEST_BYTES)
        # The adapter sets this; most swarms save a call for each entry.
        self._finishes_every_entry = False

    def of(self, kind: type[TypeT]) -> TypeT:
        """Return the current state of an additional replicated type."""
        state = self._tables[kind]
        assert isinstance(state, kind)
        return state

    @property
    def digest(self) -> str:
        """Return the hash chain over all entries applied, as hex digits."""
        return self._digest.hex()

    def outcome(self, request_id: str) -> Outcome | None:
        """Return the outcome of a request, or None if it was not applied or has expired."""
        return self._requests.outcome(request_id)

    def is_duplicate(self, request_id: str) -> bool:
        """Return whether a request is a duplicate, even if its outcome has expired."""
        return self._requests.is_duplicate(request_id)

    def is_addition(self, command: AnyCommand) -> bool:
        """Return whether a command adds data or work, so that a full state must refuse it."""
        match command:
            case TimeCommand() | ForgetCommand():
                return False
            case Command():
                return self.ledger.is_addition(command)
            case OperationCommand():
                return self._tables[self._type_of[type(command)]].is_addition(command)
            case TransactionCommand():
                return any(map(self._grows_store, command.operation.operations))
        return self._grows_store(command.operation)

    def _grows_store(self, operation: object) -> bool:
        if not isinstance(operation, Put):
            return False
        before = self.keyvalue.get(operation.key)
        grows = before is None or len(operation.value) > len(before.value)
        return grows and not operation.key.startswith(RESERVED_PREFIX)

    # -- the log ----------------------------------------------------------------------------------

    def apply(
        self, index: int, term: int, data: bytes, command: AnyCommand | None
    ) -> Applied | None:
        """
        Apply the next log entry.

        :param data: entry data, which is added to the digest.
        :param command: decoded command, or None if the entry has none.
        :returns: the result of the command, or None if there is none or it only sets the format.
        :raises ValueError: the entry is out of order, which violates a log invariant.
        """
        if index != self.index + 1:
            raise ValueError(f'entry {index} applied after entry {self.index}')
        chain = _EMPTY_HASH.copy()
        chain.update(self._digest + _INDEX_AND_TERM.pack(index, term) + data)
        self._digest = chain.digest()
        self.index = index
        self.term = term
        if command is None:
            return None
        if type(command) is TimeCommand:
            return self._finish_entry(self._advance_time(command))
        if type(command) is ForgetCommand:
            return self._forget_decisions(command)
        if not command.request_id and type(command) is KeyValueCommand:
            if command.put is not None and command.put.key == FORMAT_KEY:
                self.raise_format(parse_format(command.put.value))
                return None
        admission, outcome = self._requests.admit(
            index, self.rules, command.request_id, command.acked, command.base_index
        )
        if admission is not _NEW:
            if admission is SessionAdmission.EXPIRED:
                outcome = self._expired_outcome(command)
            return Applied(command.request_id, outcome, fresh=False)
        applied = self._execute(command)
        for event in applied.events:
            if event.key == FORMAT_KEY:
                self._read_format()
        if applied.outcome is not None:
            self._requests.store_outcome(applied.outcome)
        if applied.records or self._finishes_every_entry:
            return self._finish_entry(applied)
        return applied

    def skip_entries(self, entries: int, terms: int) -> None:
        """Advance the index and the term without entries."""
        self.index += entries
        self.term += terms

    def raise_format(self, format_min: int) -> None:
        """Set the format, unless it is as high already."""
        if self.format < format_min:
            self.keyvalue.apply(self.index, Put(FORMAT_KEY, b'%d' % format_min))
            self._read_format()

    def new_generation(self) -> None:
        """Mark what a restore or a recovery may have made out of date."""
        for state in self._tables.values():
            state.new_generation()

    def _read_format(self) -> None:
        """Read the format from its key."""
        item = self.keyvalue.get(FORMAT_KEY)
        self.format = 1 if item is None else parse_format(item.value)
        self.rules = rules_of(self.format)
        self.ledger.is_limited = self.rules.limits_ledger
        self.keyvalue.has_reserve = self.rules.reserves_key_changes

    def _forget_decisions(self, command: ForgetCommand) -> Applied:
        takes_effect = command.step is ForgetStep.FORGET and command.term == self.term
        rows = command.rows if takes_effect else ()
        forgotten = [subject for subject, index, _ in rows if self.ledger.forget(subject, index)]
        return Applied(command.request_id, None, bool(forgotten), forgotten=forgotten)

    def _advance_time(self, command: TimeCommand) -> Applied:
        counted, events = self.keyvalue.elapse(
            self.index, command.previous_index, command.elapsed_ms
        )
        if events:
            self._read_format()
        applied = Applied(command.request_id, None, counted, events)
        if counted:
            applied = self._on_time_advanced(applied)
            for state in self._tables.values():
                state.elapse(self.index, self.keyvalue.leases.time_ms)
        return applied

    def _execute(self, command: RequestCommand) -> Applied:
        # By far the most common case.
        if isinstance(command, KeyValueCommand):
            result, events = self.keyvalue.apply(self.index, command.put or command.operation)
            if command.revoke is not None:
                self._on_lease_revoked()
            return Applied(command.request_id, result, result.status is _DONE, events)
        if isinstance(command, Command):
            decision, fresh = self.ledger.apply(self.index, self.term, command)
            return Applied(command.request_id, decision, fresh)
        if isinstance(command, TransactionCommand):
            operations = command.operation.operations
            result, events = self.keyvalue.transact(self.index, operations)
            return Applied(command.request_id, result, result.status is _DONE, events)
        return self._execute_operation(command)

    def _execute_operation(self, command: OperationCommand) -> Applied:
        """Pass a command to its replicated type."""
        events: list[Event] = []
        records: list[Any] = []

        def perform(operation: Any) -> Outcome | None:
            nested = self._execute_operation(self._command_for(operation))
            events.extend(nested.events)
            records.extend(nested.records)
            return nested.outcome

        state = self._tables[self._type_of[type(command)]]
        outcome, fresh = state.apply_with_state(self, command, perform)
        return Applied(command.request_id, outcome, fresh, events or (), records or ())

    def _expired_outcome(self, command: RequestCommand) -> Outcome:
        if isinstance(command, Command):
            return self.ledger.refusal_response(command, EXPIRED)
        if isinstance(command, OperationCommand):
            return self._tables[self._type_of[type(command)]].expired_outcome(self.index)
        return Result(ResultStatus.SESSION_EXPIRED, self.index)

    # -- images -----------------------------------------------------------------------------------

    def image(self, rows: RowMaker = rows_now) -> AnyImage:
        """Return an image of the entire state; `rows` makes those of the largest tables."""
        outcomes: defaultdict[type, list[Any]] = defaultdict(list)
        for placed in self._requests.outcomes():
            outcomes[type(placed[2])].append(placed)
        core = CoreImage(
            index=self.index,
            term=self.term,
            digest=self._digest,
            ledger=self.ledger.image(rows),
            keyvalue=self.keyvalue.image(rows),
            evicted_index=self._requests.sessions.evicted_index,
            sessions=self._requests.sessions.rows(),
            decided=rows(lambda placed: (*placed[:2], decision_row(placed[2])), outcomes[Decision]),
            results=rows(lambda placed: result_row(*placed), outcomes[Result]),
        )
        image = self._adapter_image(core, outcomes, rows)
        types = [
            TypeImage(number, self._tables[kind].to_image(), tuple(outcomes[kind.outcome]))
            for number, kind in self.types.items()
        ]
        used = tuple([part for part in types if part.image is not None or part.outcomes])
        whole = StateImageWithTypes(image, used) if used else image
        clients = self._requests.image()
        return whole if clients is None else StateImageWithClientIds(whole, clients)

    def restore(self, image: AnyImage) -> None:
        """
        Restore the state from an image; on failure, the state is unchanged.

        :raises ImageError: the image is inconsistent.
        """
        tables = {kind: kind() for kind in self.types.values()}
        outcomes: list[PlacedOutcome] = []
        clients = None
        if isinstance(image, StateImageWithClientIds):
            clients = image.clients
            image = image.state
        if isinstance(image, StateImageWithTypes):
            types = image.types
            image = image.state
            for stored in types:
                kind = self.types.get(stored.number)
                if kind is None:
                    raise ImageError(f'state type {stored.number} is unknown to this release')
                if stored.image is not None:
                    tables[kind] = kind.restored(stored.image, image.core.index)
                outcomes += stored.outcomes
        core = image.core
        if len(core.digest) != DIGEST_BYTES:
            raise ImageError(f'a digest of {len(core.digest)} bytes has the wrong length')
        ledger = Ledger.from_image(core.ledger, core.index)
        keyvalue = KeyValueStore.restored(core.keyvalue, core.index)
        outcomes += core_outcomes(core)
        outcomes += self._adapter_outcomes(image)
        outcomes.sort(key=lambda placed: placed[:2])
        requests = Deduplication(_outcome_bytes)
        requests.restore(core.index, core.evicted_index, core.sessions, outcomes, clients)
        self._restore_adapter(image, tables)
        self.ledger = ledger
        self.keyvalue = keyvalue
        self._requests = requests
        self._tables = tables
        self.index = core.index
        self.term = core.term
        self._digest = core.digest
        self._read_format()

    # -- the state adapter ------------------------------------------------------------------------

    @abstractmethod
    def _command_for(self, operation: Any) -> OperationCommand:
        """Wrap an operation that a replicated type performs within its own entry."""

    @abstractmethod
    def _on_time_advanced(self, applied: Applied) -> Applied:
        """Follow the committed time, and add the resulting changes to `applied`."""

    @abstractmethod
    def _on_lease_revoked(self) -> None:
        """Release what depended on a lease that no longer exists."""

    @abstractmethod
    def _finish_entry(self, applied: Applied) -> Applied:
        """Make the changes that follow from an entry, and add them to `applied`."""

    @abstractmethod
    def _adapter_image(
        self, core: CoreImage, outcomes: Mapping[type, list[Any]], rows: RowMaker
    ) -> AdapterImage:
        """Add the adapter's tables to an image; `outcomes` has each `PlacedOutcome` by class."""

    @abstractmethod
    def _adapter_outcomes(self, image: Any) -> Iterable[PlacedOutcome]:
        """Return the outcomes that `_adapter_image` has stored."""

    @abstractmethod
    def _restore_adapter(self, image: Any, tables: Mapping[type[ReplicatedType], Any]) -> None:
        """Restore the adapter's tables, or raise ImageError and change nothing."""


def state_class() -> type[ReplicatedState]:
    """Import the state adapter."""
    owner, adapter = state_adapter()
    subclass: type[ReplicatedState] = owner.load(adapter.state)
    return subclass


def new_state() -> ReplicatedState:
    """Return the state before the first entry."""
    return state_class()()


def _outcome_bytes(outcome: Outcome) -> int:
    return decision_bytes(outcome) if type(outcome) is Decision else _RESULT_BYTES
