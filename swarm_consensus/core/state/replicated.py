"""
The replicated state, driven by the log: decisions, the key-value store, missions, tasks, sessions.

The state is deterministic because `apply` depends only on the entries. The digest is a hash chain
over them, so two robots can compare their entire history in 32 bytes. Equal logs give equal states,
and equal states give equal images.

Exactly-once semantics: a command may reach the log several times, through retries by the log or by
a client that reuses its request ID. It is applied at most once, and duplicates get the first
outcome while it is retained. After that, they are refused as expired. docs/request-ids.md states
the limits.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from functools import partial
import hashlib
import struct
from typing import TYPE_CHECKING, Any, TypeVar

from swarm_consensus.core.base.images import ImageError, RowMaker, rows_now
from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decisions.ledger import Ledger, decision_bytes, decision_row
from swarm_consensus.core.decisions.types import LIVE_FORMAT, Command, Decision
from swarm_consensus.core.state.commands import (
    REPLICATED_TYPES,
    AnyCommand,
    ForgetCommand,
    ForgetStep,
    KeyValueCommand,
    MissionCommand,
    ObjectTaskCommand,
    TaskCommand,
    TaskWithDataCommand,
    TimeCommand,
    TransactionCommand,
    task_command,
)
from swarm_consensus.core.state.deduplication import Deduplication
from swarm_consensus.core.state.image import (
    DIGEST_BYTES,
    AnyImage,
    MissionResultRow,
    StateImage,
    StateImageWithClientIds,
    StateImageWithMissions,
    StateImageWithTypes,
    TypeImage,
    mission_row,
    outcomes_in,
    result_row,
    task_row,
)
from swarm_consensus.core.state.replicated_type import (
    OperationCommand,
    OperationOutcome,
    ReplicatedType,
)
from swarm_consensus.core.state.sessions import SessionAdmission
from swarm_consensus.features.keyvalue.protocol.operations import (
    RESERVED_PREFIX,
    Put,
    Result,
    ResultStatus,
)
from swarm_consensus.features.keyvalue.protocol.operations import Event as Event
from swarm_consensus.features.keyvalue.protocol.store import KeyValueStore
from swarm_consensus.features.missions.protocol.activity_policy import TASK_STEP_FORMAT
from swarm_consensus.features.missions.protocol.operations import (
    AttemptHeartbeat,
    BeginMission,
    MissionResult,
    MissionResultStatus,
    Signal,
)
from swarm_consensus.features.tasks.protocol.book import TaskBook
from swarm_consensus.features.tasks.protocol.control_table import ControlTable
from swarm_consensus.features.tasks.protocol.control_values import AddTaskWithTerms, ControlCommand
from swarm_consensus.features.tasks.protocol.data import apply_with_places, forget_data
from swarm_consensus.features.tasks.protocol.itinerary import AddTaskWithPlaces
from swarm_consensus.features.tasks.protocol.itinerary_table import (
    ItineraryCommand,
    ItineraryOutcome,
    ItineraryTable,
)
from swarm_consensus.features.tasks.protocol.objects import apply_with_keys
from swarm_consensus.features.tasks.protocol.operations import (
    AddTask,
    AddTaskAtObject,
    AddTaskWithData,
    CancelTask,
    Report,
    TaskResult,
    TaskResultStatus,
)
from swarm_consensus.features.tasks.protocol.record import TaskRecord
from swarm_consensus.features.tasks.protocol.roster import WorkerRoster
from swarm_consensus.features.tasks.protocol.roster_values import RosterCommand

if TYPE_CHECKING:
    from swarm_consensus.features.missions.protocol.table import Missions

# Key that stores the active format; the format is 1 if the key is missing.
FORMAT_KEY = 'swarm_consensus/format'
DIGITS_MAX = 9

# Index and term of an entry in the digest.
_PLACE = struct.Struct('>QQ')
_NO_DATA = hashlib.blake2b(digest_size=DIGEST_BYTES)
_RESULT_BYTES = 100
# Enum member lookups are slow, and these are used for every entry.
_NEW = SessionAdmission.NEW
# The key holds `MissionRow.begun` of the newest mission that ran when this generation began.
RESTORED_MISSIONS_KEY = 'swarm_consensus/restored_missions'
RESTORED_MISSIONS_FORMAT = 25
_DONE = ResultStatus.DONE
# First format in which `schedule_to_start` applies to every attempt of an activity.
BOUNDED_STARTS_FORMAT = 3

Outcome = Decision | Result | MissionResult | TaskResult | OperationOutcome
# Commands that a client requests once and that get a response.
_Asking = (
    Command
    | KeyValueCommand
    | TransactionCommand
    | MissionCommand
    | TaskCommand
    | TaskWithDataCommand
    | ObjectTaskCommand
    | OperationCommand
)
# The commands for the operations that a type performs within its own entry.
_COMMAND_OF: dict[type, Callable[..., _Asking]] = {
    AddTaskWithPlaces: ItineraryCommand,
    AddTaskWithTerms: ControlCommand,
    AddTaskAtObject: ObjectTaskCommand,
}
TypeT = TypeVar('TypeT', bound=ReplicatedType)


@value
class Applied:
    """
    Result of applying one command.

    :param outcome: outcome of the first entry with this request ID: a Decision for a Command, a
        Result for a KeyValueCommand or TransactionCommand, a MissionResult for a MissionCommand, a
        TaskResult for a task command, a type-specific outcome for an OperationCommand, None for a
        TimeCommand or a ForgetCommand.
    :param fresh: whether this entry took effect; False if it was refused or a duplicate.
    :param events: key changes, in order.
    :param tasks: changed tasks in their new state, in order.
    :param forgotten: subjects whose decisions were removed.
    """

    request_id: str
    outcome: Outcome | None
    fresh: bool
    events: Sequence[Event] = ()
    tasks: Sequence[TaskRecord] = ()
    forgotten: Sequence[str] = ()


class ReplicatedState:
    """
    All state that is derived from the log.

    :param types: the replicated types that the features declare, by number.
    :ivar ledger: the decisions.
    :ivar keyvalue: the key-value store.
    :ivar tasks: the tasks and their assigned robots.
    :ivar index: index of the last applied entry.
    :ivar term: term of the last applied entry.
    :ivar format: newest format that all members support (docs/wire.md).
    """

    def __init__(self, types: Mapping[int, type[ReplicatedType]] = REPLICATED_TYPES) -> None:
        self.types = types
        self.ledger = Ledger()
        self.keyvalue = KeyValueStore()
        self._missions: Missions | None = None
        self.index = 0
        self.term = 0
        self.format = 1
        self._further: dict[type[ReplicatedType], ReplicatedType] = {
            kind: kind() for kind in self.types.values()
        }
        self.tasks = TaskBook(_itineraries(self._further))
        self._type_of = {kind.command: kind for kind in self.types.values()}
        self._requests = Deduplication(_cost)
        self._digest = bytes(DIGEST_BYTES)

    def of(self, kind: type[TypeT]) -> TypeT:
        """Return the current state of an additional replicated type."""
        state = self._further[kind]
        assert isinstance(state, kind)
        return state

    @property
    def roster(self) -> WorkerRoster:
        """Return the workers; tasks and workers change together."""
        return self.of(WorkerRoster)

    @property
    def controls(self) -> ControlTable:
        """Return the orders of operators; a confirmation and its task change together."""
        return self.of(ControlTable)

    @property
    def missions(self) -> Missions:
        """Return the missions; their workers use the store's leases and time."""
        if self._missions is None:
            self._missions = _mission_table()()
            self._take_format()
        return self._missions

    @property
    def missions_used(self) -> bool:
        """Return whether any mission was ever started, without importing the mission table."""
        return self._missions is not None and self._missions.used

    @property
    def digest(self) -> str:
        """Return the hash chain over all entries applied, as hex digits."""
        return self._digest.hex()

    def outcome(self, request_id: str) -> Outcome | None:
        """Return the outcome of a request, or None if it was not applied or has expired."""
        return self._requests.outcome(request_id)

    def knows(self, request_id: str) -> bool:
        """Return whether a request is a duplicate, even if its outcome has expired."""
        return self._requests.knows(request_id)

    def acked_for(self, request_id: str) -> int:
        """Return `acked` for a command with a client's request id."""
        return self._requests.acked_for(request_id)

    def is_addition(self, command: AnyCommand) -> bool:
        """Return whether a command adds data or work, so that a full state must refuse it."""
        match command:
            case TimeCommand() | ForgetCommand():
                return False
            case Command():
                return self.ledger.is_addition(command)
            case OperationCommand():
                return self._further[self._type_of[type(command)]].is_addition(command)
            case TransactionCommand():
                return any(map(self._adds, command.operation.operations))
        return self._adds(command.operation)

    def _adds(self, operation: object) -> bool:
        if isinstance(operation, Put):
            before = self.keyvalue.get(operation.key)
            grows = before is None or len(operation.value) > len(before.value)
            return grows and not operation.key.startswith(RESERVED_PREFIX)
        if isinstance(operation, AttemptHeartbeat):
            return bool(operation.details)
        return type(operation) in (AddTask, AddTaskWithData, AddTaskAtObject, BeginMission, Signal)

    # -- the log ----------------------------------------------------------------------------------

    def apply(
        self, index: int, term: int, data: bytes, command: AnyCommand | None
    ) -> Applied | None:
        """
        Apply the next log entry.

        :param data: entry data, which is added to the digest.
        :param command: decoded command, or None if the entry has none.
        :returns: the result of the command, or None if there is no command.
        :raises ValueError: the entry is out of order, which violates a log invariant.
        """
        if index != self.index + 1:
            raise ValueError(f'entry {index} applied after entry {self.index}')
        chain = _NO_DATA.copy()
        chain.update(self._digest + _PLACE.pack(index, term) + data)
        self._digest = chain.digest()
        self.index = index
        self.term = term
        if command is None:
            return None
        if type(command) is TimeCommand:
            return self._finish(self._elapse(command))
        if type(command) is ForgetCommand:
            return self._forget(command)
        admission, outcome = self._requests.admit(
            index, self.format, command.request_id, command.acked, command.base_index
        )
        if admission is not _NEW:
            if admission is SessionAdmission.EXPIRED:
                outcome = self._expired(command)
            return Applied(command.request_id, outcome, fresh=False)
        applied = self._do(command)
        for event in applied.events:
            if event.key == FORMAT_KEY:
                self._take_format()
        if applied.outcome is not None:
            self._requests.finish(applied.outcome)
        return applied if self._missions is None and not applied.tasks else self._finish(applied)

    def _finish(self, applied: Applied) -> Applied:
        """Add the tasks of missions to an entry, and report all changed work to the other types."""
        applied = self._with_mission_tasks(applied)
        missions = () if self._missions is None else self._missions.take_progressed()
        if applied.tasks or missions:
            for state in self._further.values():
                state.work_changed(self, applied.tasks, missions)
        return applied

    def _with_mission_tasks(self, applied: Applied) -> Applied:
        if self._missions is None or self.format < TASK_STEP_FORMAT:
            return applied
        for tasks, events in self._missions.tasks.finish_entry(self, applied.tasks):
            applied = replace(
                applied, events=[*applied.events, *events], tasks=[*applied.tasks, *tasks]
            )
        return applied

    def skip(self, entries: int, terms: int, format_min: int) -> None:
        """Advance the index and the term without entries, and raise the format if it is lower."""
        self.index += entries
        self.term += terms
        if self.format < format_min:
            self.keyvalue.apply(self.index, Put(FORMAT_KEY, str(format_min).encode()))
            self._take_format()

    def new_generation(self) -> None:
        """Mark what a restore or a recovery may have made out of date."""
        self.tasks.new_generation()
        for state in self._further.values():
            state.new_generation()
        running = () if self._missions is None else self._missions.running.values()
        if running and self.format >= RESTORED_MISSIONS_FORMAT:
            newest = max(row.begun for row in running)
            self.keyvalue.apply(self.index, Put(RESTORED_MISSIONS_KEY, b'%d' % newest))

    def _take_format(self) -> None:
        """Read the active format from its key."""
        self.format = _format_of(self.keyvalue)
        self.ledger.is_limited = self.format >= LIVE_FORMAT
        if self._missions is not None:
            self._missions.bounds_each_start = self.format >= BOUNDED_STARTS_FORMAT
            self._missions.bounds_parents = self.format >= LIVE_FORMAT

    def _forget(self, command: ForgetCommand) -> Applied:
        takes_effect = command.step is ForgetStep.FORGET and command.term == self.term
        rows = command.rows if takes_effect else ()
        forgotten = [subject for subject, index, _ in rows if self.ledger.forget(subject, index)]
        return Applied(command.request_id, None, bool(forgotten), forgotten=forgotten)

    def _elapse(self, command: TimeCommand) -> Applied:
        counted, events = self.keyvalue.elapse(
            self.index, command.previous_index, command.elapsed_ms
        )
        if events:
            self._take_format()
        leases = self.keyvalue.leases
        tasks: Sequence[TaskRecord] = ()
        if counted:
            if self._missions is not None:
                self._missions.elapse(leases.time_ms, leases.__contains__)
            tasks = self.roster.elapse_with_book(self.tasks, self.index, leases.time_ms)
            if tasks:
                events = [*events, *self._forget_data(tasks)]
            for state in self._further.values():
                state.elapse(self.index, leases.time_ms)
        return Applied(command.request_id, None, counted, events, tasks)

    def _do(self, command: _Asking) -> Applied:
        # By far the most common case.
        if isinstance(command, KeyValueCommand):
            result, events = self.keyvalue.apply(self.index, command.put or command.operation)
            if command.revoke is not None and self._missions is not None:
                self._missions.leases_ended(self.keyvalue.leases.__contains__)
            return Applied(command.request_id, result, result.status is _DONE, events)
        if isinstance(command, Command):
            decision, fresh = self.ledger.apply(self.index, self.term, command)
            return Applied(command.request_id, decision, fresh)
        if isinstance(command, TransactionCommand):
            operations = command.operation.operations
            result, events = self.keyvalue.transact(self.index, operations)
            return Applied(command.request_id, result, result.status is _DONE, events)
        leases = self.keyvalue.leases
        if isinstance(command, MissionCommand):
            done = self.missions.apply(
                self.index, command.operation, leases.time_ms, leases.__contains__
            )
            return Applied(command.request_id, done, done.status is MissionResultStatus.DONE)
        if isinstance(command, RosterCommand):
            noted, fresh = self.roster.apply_command(self.tasks, leases.time_ms, command)
            return Applied(command.request_id, noted, fresh)
        if isinstance(command, ItineraryCommand):
            answer, tasks, events = apply_with_places(
                self.tasks, self.keyvalue, self.index, command.operation
            )
            self.roster.note_ends(tasks, leases.time_ms)
            events = [*events, *self._forget_data(tasks)]
            return Applied(command.request_id, ItineraryOutcome(answer), bool(tasks), events, tasks)
        if isinstance(command, OperationCommand):
            state = self._further[self._type_of[type(command)]]
            inner = list[Applied]()
            outcome, fresh = state.apply_in(self, command, partial(self._perform, inner))
            events = [event for each in inner for event in each.events]
            tasks = [task for each in inner for task in each.tasks]
            return Applied(command.request_id, outcome, fresh, events or (), tasks or ())
        if isinstance(command, TaskWithDataCommand | ObjectTaskCommand):
            answer, tasks, events = apply_with_keys(
                self.tasks, self.keyvalue, self.index, command.operation
            )
        else:
            answer, tasks = self.roster.apply_to_book(
                self.tasks, self.index, leases.time_ms, command.operation, self.controls
            )
            events = self._forget_data(tasks)
        changed = answer.status is TaskResultStatus.DONE
        return Applied(command.request_id, answer, changed, events, tasks)

    def _perform(self, done: list[Applied], operation: Any) -> Outcome | None:
        if isinstance(operation, CancelTask | Report):
            done.append(self._do(task_command('', operation, 0, 0)))
        else:
            kind = _COMMAND_OF.get(type(operation), MissionCommand)
            done.append(self._do(kind('', 0, 0, operation)))
        return done[-1].outcome

    def _forget_data(self, changed: Sequence[TaskRecord]) -> Sequence[Event]:
        return forget_data(self.keyvalue, self.index, self.format, changed)

    def _expired(self, command: _Asking) -> Outcome:
        if isinstance(command, Command):
            return self.ledger.refusal_response(command, EXPIRED)
        if isinstance(command, MissionCommand):
            return MissionResult(MissionResultStatus.SESSION_EXPIRED, self.index)
        if isinstance(command, TaskCommand | TaskWithDataCommand | ObjectTaskCommand):
            return TaskResult(TaskResultStatus.SESSION_EXPIRED, self.index)
        if isinstance(command, OperationCommand):
            return self._further[self._type_of[type(command)]].expired(self.index)
        return Result(ResultStatus.SESSION_EXPIRED, self.index)

    # -- images -----------------------------------------------------------------------------------

    def image(self, rows: RowMaker = rows_now) -> AnyImage:
        """Return an image of the entire state; `rows` makes those of the largest tables."""
        outcomes: defaultdict[type, list[Any]] = defaultdict(list)
        for placed in self._requests.outcomes():
            outcomes[type(placed[2])].append(placed)
        state = StateImage(
            index=self.index,
            term=self.term,
            digest=self._digest,
            ledger=self.ledger.image(rows),
            keyvalue=self.keyvalue.image(rows),
            given_up_index=self._requests.sessions.given_up_index,
            sessions=self._requests.sessions.rows(),
            decided=rows(lambda placed: (*placed[:2], decision_row(placed[2])), outcomes[Decision]),
            results=rows(lambda placed: result_row(*placed), outcomes[Result]),
            tasks=self.tasks.image(),
            task_results=rows(lambda placed: task_row(*placed), outcomes[TaskResult]),
        )
        image: StateImage | StateImageWithMissions = state
        mission_results = rows(lambda placed: mission_row(*placed), outcomes[MissionResult])
        if self.missions_used or mission_results:
            image = StateImageWithMissions(state, self.missions.image(), mission_results)
        types = [
            TypeImage(number, self._further[kind].to_image(), tuple(outcomes[kind.outcome]))
            for number, kind in self.types.items()
        ]
        used = tuple([each for each in types if each.image is not None or each.outcomes])
        whole = StateImageWithTypes(image, used) if used else image
        clients = self._requests.image()
        return whole if clients is None else StateImageWithClientIds(whole, clients)

    def restore(self, image: AnyImage) -> None:
        """
        Restore the state from an image; on failure, the state is unchanged.

        :raises ImageError: the image is inconsistent.
        """
        further = {kind: kind() for kind in self.types.values()}
        outcomes: list[tuple[int, int, Outcome]] = []
        clients = None
        if isinstance(image, StateImageWithClientIds):
            clients = image.clients
            image = image.state
        if isinstance(image, StateImageWithTypes):
            types = image.types
            image = image.state
            index = (image.state if isinstance(image, StateImageWithMissions) else image).index
            for each in types:
                kind = self.types.get(each.number)
                if kind is None:
                    raise ImageError(f'state type {each.number} is unknown to this release')
                if each.image is not None:
                    further[kind] = kind.restored(each.image, index)
                outcomes += each.outcomes
        missions = None
        mission_results: tuple[MissionResultRow, ...] = ()
        if isinstance(image, StateImageWithMissions):
            time_ms = image.state.keyvalue.time_ms
            missions = _mission_table().restored(image.missions, time_ms)
            mission_results = image.mission_results
            image = image.state
        if len(image.digest) != DIGEST_BYTES:
            raise ImageError(f'a digest of {len(image.digest)} bytes has the wrong length')
        ledger = Ledger.from_image(image.ledger, image.index)
        keyvalue = KeyValueStore.restored(image.keyvalue, image.index)
        tasks = TaskBook.restored(
            image.tasks, image.index, keyvalue.leases.time_ms, _itineraries(further)
        )
        outcomes += outcomes_in(image, mission_results)
        outcomes.sort(key=lambda each: each[:2])
        requests = Deduplication(_cost)
        requests.restore(image.index, image.given_up_index, image.sessions, outcomes, clients)
        self.ledger = ledger
        self.keyvalue = keyvalue
        self._requests = requests
        self._missions = missions
        self.tasks = tasks
        self._further = further
        self.index = image.index
        self.term = image.term
        self._digest = image.digest
        self._take_format()


def _itineraries(further: Mapping[type[ReplicatedType], ReplicatedType]) -> ItineraryTable | None:
    table = further.get(ItineraryTable)
    return table if isinstance(table, ItineraryTable) else None


def _mission_table() -> type[Missions]:
    # Imported on first use, since most swarms have no missions.
    from swarm_consensus.features.missions.protocol.table import Missions

    return Missions


def _format_of(keyvalue: KeyValueStore) -> int:
    item = keyvalue.get(FORMAT_KEY)
    # The value may be invalid: the first release lets users write this key.
    if item is None or not item.value.isdigit() or len(item.value) > DIGITS_MAX:
        return 1
    return int(item.value)


def _cost(outcome: Outcome) -> int:
    return decision_bytes(outcome) if type(outcome) is Decision else _RESULT_BYTES
