"""
Clients of a simulated swarm that propose, compare and set, read, and retry.

Each client runs one operation at a time. A write is a call with the real client's retries
(calls.py). If it ends as UNKNOWN, the client may repeat the request id in a new call. An operation
that never gets a definite result stays in the history with an unknown outcome.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from itertools import count
from random import Random

from swarm_consensus.core.base.reasons import (
    EXPIRED,
    OTHER_AGREED_REVISION,
    OTHER_REVISION,
    ReasonCode,
    code_of,
    match_reason,
)
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.decide.beliefs.messages import (
    DecisionReadRequest,
    DecisionReadResponse,
    ProposeRequest,
    ProposeResponse,
)
from swarm_consensus.core.decide.values.types import (
    ANY_REVISION,
    Decision,
    Level,
    Status,
    no_answer,
)
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.keyvalue.messages import (
    KeyValueRequest,
    KeyValueResponse,
    RangeRequest,
    RangeResponse,
)
from swarm_consensus.features.keyvalue.protocol.operations import Expected, Put, key_after
from swarm_consensus.simulation.calls import SimulatedCalls, WriteRequest, WriteResponse
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.checks.history import History, HistoryEvent
from swarm_consensus.simulation.checks.invariant_checker import InvariantChecker
from swarm_consensus.simulation.checks.invariants import register_of
from swarm_consensus.simulation.checks.oracle import KEY
from swarm_consensus.simulation.checks.register import UNDECIDED, Register, RegisterCallKind
from swarm_consensus.simulation.plan import Plan
from swarm_consensus.simulation.world import World

TRIES_MAX = 4
# Timeout of the final requests, which must succeed.
WELL_NS = 5 * SECOND
# Timeout factor with a byte budget: a returning robot may need a snapshot first.
BUDGET_FACTOR = 4


@dataclass(slots=True)
class _Operation:
    """
    An operation of a client.

    :param event: the operation in the history; None for a read that is not recorded.
    :param request_id: '' lets the robot generate the id.
    :param tries: number of calls so far.
    :param boots: the robot's boot count at the time of the call; request ids for agreed subjects
        are only known to one boot of one robot.
    """

    client: int
    robot: str
    subject: str
    event: HistoryEvent | None
    linearizable: bool
    request_id: str
    tries: int
    boots: int = 0


class Clients:
    """
    All clients of a run.

    :param seed: seed of the clients' random choices.
    """

    def __init__(self, plan: Plan, world: World, checker: InvariantChecker, seed: int) -> None:
        self.history = History()
        self._outcomes: dict[str, int] = {}
        self._plan = plan
        self._world = world
        self._checker = checker
        self._random = Random(f'{seed}/clients')
        self._keys = count(1)
        self._names = count(1)
        self._calls = SimulatedCalls(world, self._keys, Random(f'{seed}/calls'))
        # Pending reads, by key.
        self._open: dict[int, _Operation] = {}
        self._seen: dict[str, Register] = {}
        self._ended = False
        self._must = False
        # Number of postponed operations waiting for a retry.
        self._put_off = 0

    @property
    def open(self) -> int:
        """Return the number of pending requests and postponed operations."""
        return len(self._open) + self._calls.open + self._put_off

    @property
    def outcomes(self) -> dict[str, int]:
        """Return how often each outcome occurred, and how often attempts of a call overlapped."""
        return self._outcomes | {'overlapping': self._calls.overlapping}

    def start(self) -> None:
        """Start all clients."""
        for client in range(self._plan.clients):
            self._think(client)

    def stop(self) -> None:
        """Stop starting operations; pending ones may still finish."""
        self._ended = True

    def ask_everywhere(self) -> None:
        """
        Send a write and a read to each robot after all faults are healed.

        :raises InvariantBroken: one of them fails; raised when its response arrives.
        """
        self._must = True
        for robot in self._world.robots:
            self._write(-1, robot, 'end')
            event = self._begin_read(f'last read@{robot}', 'end')
            self._ask_read(_Operation(-1, robot, 'end', event, True, '', 1))
            if self._plan.agreed:
                # Use one subject per robot, since one of two concurrent proposals would be refused.
                subject = f'{self._plan.agreed[0]}/{robot}'
                self._write(-1, robot, subject)
                self._read_agreed(-1, robot, subject)

    def _count(self, outcome: str) -> None:
        self._outcomes[outcome] = self._outcomes.get(outcome, 0) + 1

    # -- requests ----------------------------------------------------------------------------------

    def _think(self, client: int) -> None:
        pause_ns = self._random.randrange(self._plan.think_ns)
        self._world.at(self._world.now_ns + pause_ns, lambda: self._act(client))

    def _robot(self) -> str | None:
        up = [robot for robot in self._world.robots if self._world.up(robot)]
        return self._random.choice(up) if up else None

    def _act(self, client: int) -> None:
        """Start an operation."""
        if self._ended:
            return
        robot = self._robot()
        if robot is None:
            self._think(client)
            return
        random, plan = self._random, self._plan
        if plan.agreed and random.random() < plan.agreement:
            subject = random.choice(plan.agreed)
            if random.random() < plan.reads:
                self._read_agreed(client, robot, subject)
            else:
                self._write(client, robot, subject)
            return
        subject = random.choice(plan.subjects)
        if plan.keys and random.random() < plan.keys:
            self._touch_key(client, robot, subject)
        elif random.random() < plan.reads:
            self._read(client, robot, subject)
        else:
            self._write(client, robot, subject)

    def _read(self, client: int, robot: str, subject: str) -> None:
        kind = self._random.random()
        linearizable = kind < 0.8
        event = None
        if kind < 0.7:
            event = self._begin_read(f'read{next(self._names)}@{robot}', subject)
        elif kind > 0.9 or linearizable:
            # Read the log rather than one subject.
            subject = ''
        self._ask_read(_Operation(client, robot, subject, event, linearizable, '', 1))

    def _read_agreed(self, client: int, robot: str, subject: str) -> None:
        event = self._begin_read(f'read{next(self._names)}@{robot}', subject)
        self._ask_read(_Operation(client, robot, subject, event, True, '', 1))

    def _begin_read(self, name: str, subject: str) -> HistoryEvent:
        return self.history.begin(name, subject, RegisterCallKind.READ, '', ANY_REVISION)

    def _is_agreed(self, subject: str) -> bool:
        return bool(self._plan.agreed) and subject.startswith(self._plan.agreed[0])

    def _ask_read(self, operation: _Operation) -> None:
        key = next(self._keys)
        self._open[key] = operation
        if operation.linearizable and not self._is_agreed(operation.subject):
            self._checker.reads.begun(key)
        request = DecisionReadRequest(
            key, operation.subject, 1, 10_000, operation.linearizable, self._timeout_ns()
        )
        self._note(operation, request)
        self._world.put(operation.robot, request)

    def _write(self, client: int, robot: str, subject: str) -> None:
        random = self._random
        name = f'w{next(self._names)}'
        expected = ANY_REVISION
        if random.random() < 0.5:
            revision = self._seen.get(subject, UNDECIDED)[0]
            expected = max(0, revision + random.choice([0, 0, 0, 1, -1]))
        event = self.history.begin(name, subject, RegisterCallKind.WRITE, name, expected)
        request_id = '' if random.random() < 0.2 else name
        self._ask_write(_Operation(client, robot, subject, event, False, request_id, 1))

    def _touch_key(self, client: int, robot: str, name: str) -> None:
        """Put or read a key."""
        random, subject = self._random, KEY + name
        if random.random() < self._plan.reads:
            event = self._begin_read(f'range{next(self._names)}@{robot}', subject)
            self._ask_range(_Operation(client, robot, subject, event, True, '', 1))
            return
        choice = f'p{next(self._names)}'
        expected = ANY_REVISION
        if random.random() < 0.5:
            expected = max(0, self._seen.get(subject, UNDECIDED)[0] + random.choice([0, 0, 1]))
        event = self.history.begin(choice, subject, RegisterCallKind.PUT, choice, expected)
        request_id = '' if random.random() < 0.2 else choice
        self._ask_write(_Operation(client, robot, subject, event, False, request_id, 1))

    def _ask_range(self, operation: _Operation) -> None:
        key = next(self._keys)
        self._open[key] = operation
        self._checker.reads.begun(key)
        name = operation.subject.removeprefix(KEY)
        request = RangeRequest(key, name, key_after(name), 1, True, self._timeout_ns())
        self._note(operation, request)
        self._world.put(operation.robot, request)

    def _ask_write(self, operation: _Operation) -> None:
        event = operation.event
        assert event is not None
        operation.boots = self._world.boots(operation.robot)
        request: WriteRequest
        if event.kind is RegisterCallKind.PUT:
            put = Put(
                event.subject.removeprefix(KEY),
                event.choice.encode(),
                expected=Expected(version=event.expected),
            )
            request = KeyValueRequest(0, put, operation.request_id, self._timeout_ns())
        else:
            request = ProposeRequest(
                0,
                event.subject,
                event.choice,
                bytes(self._random.choice(self._plan.value_bytes)),
                event.expected,
                operation.request_id,
                self._timeout_ns(),
            )
        unknown, on_end = partial(self._unknown, event), partial(self._written, operation)
        self._calls.start(
            operation.client, operation.robot, request, self._retry(operation), unknown, on_end
        )

    def _retry(self, operation: _Operation) -> Resend:
        # A final request tests one robot, so it must not succeed at another.
        if not operation.request_id or operation.client < 0:
            return Resend.NEVER
        return Resend.SAME_ROBOT if self._is_agreed(operation.subject) else Resend.ANY_ROBOT

    def _unknown(self, event: HistoryEvent, reason: str) -> WriteResponse:
        if event.kind is RegisterCallKind.PUT:
            return KeyValueResponse(0, Status.UNKNOWN, reason, None)
        level = Level.AGREED if self._is_agreed(event.subject) else Level.COMMITTED
        return ProposeResponse(0, no_answer(event.subject, level, Status.UNKNOWN, reason))

    def _timeout_ns(self) -> int:
        if not self._must:
            return self._random.choice(self._plan.timeouts_ns)
        return WELL_NS * (BUDGET_FACTOR if self._plan.configs[0].rate_per_peer else 1)

    def _note(self, operation: _Operation, what: object) -> None:
        self._world.observer.noted(
            self._world.now_ns, f'client {operation.client} asks {operation.robot}: {what}'
        )

    # -- responses ---------------------------------------------------------------------------------

    def hear(self, robot: str, output: Output) -> None:
        """Handle an output of a robot."""
        if isinstance(output, ProposeResponse):
            self._calls.hear(output)
        elif isinstance(output, DecisionReadResponse):
            self._was_read(output.key, self._open.pop(output.key), output)
        elif isinstance(output, KeyValueResponse):
            if output.key < 0:
                # The robot's own request, for its shared state.
                return
            self._calls.hear(output)
        elif isinstance(output, RangeResponse):
            self._ranged(output.key, self._open.pop(output.key), output)

    def lose(self, robot: str) -> None:
        """Handle a robot crash: its pending requests get no response."""
        self._calls.lose(robot)
        for key, operation in tuple(self._open.items()):
            if operation.robot == robot:
                del self._open[key]
                self._unread(operation)

    def _written(self, operation: _Operation, answer: WriteResponse) -> None:
        if isinstance(answer, KeyValueResponse):
            self._was_put(operation, answer)
        else:
            self._proposed(operation, answer)

    def _ranged(self, key: int, operation: _Operation, answer: RangeResponse) -> None:
        if answer.status is not Status.DECIDED:
            self._hold_well(operation, answer)
            self._unread(operation)
            return
        self._count('ranged')
        found = UNDECIDED
        if answer.items:
            found = (answer.items[0].version, answer.items[0].value.decode())
        name = operation.subject.removeprefix(KEY)
        self._checker.reads.ranged(key, name, answer.applied_index, found)
        assert operation.event is not None
        self._seen[operation.subject] = found
        self.history.end(operation.event, True, found)
        self._think(operation.client)

    def _was_put(self, operation: _Operation, answer: KeyValueResponse) -> None:
        event, result = operation.event, answer.result
        assert event is not None
        if result is None or answer.reason == EXPIRED:
            self._hold_well(operation, answer)
            self._not_applied(operation, answer.status, answer.reason)
            return
        done = answer.status is Status.DECIDED
        self._count('put' if done else 'put compared')
        found = (result.version, event.choice if done else '')
        if operation.request_id:
            self._checker.exactly_once.answered(operation.request_id, done, result.index, found)
        self._seen[event.subject] = found
        self.history.end(event, done, found)
        self._think(operation.client)

    def _was_read(self, key: int, operation: _Operation, answer: DecisionReadResponse) -> None:
        if answer.status is not Status.DECIDED:
            self._hold_well(operation, answer)
            self._unread(operation)
            return
        if self._is_agreed(operation.subject):
            self._count('read agreed')
        else:
            self._count('read')
            self._checker.reads.answered(
                key, operation.subject, answer.applied_index, answer.decisions, answer.history_from
            )
        if operation.event is not None:
            found = register_of(answer.decisions[0]) if answer.decisions else UNDECIDED
            self._seen[operation.subject] = found
            self.history.end(operation.event, True, found)
        self._think(operation.client)

    def _hold_well(self, operation: _Operation, answer: object) -> None:
        if self._must:
            raise InvariantBroken(
                'convergence', f'all faults are healed, but {operation} ends as {answer}'
            )

    def _unread(self, operation: _Operation) -> None:
        self._count('not read')
        if operation.event is not None:
            self.history.drop(operation.event)
        self._think(operation.client)

    def _proposed(self, operation: _Operation, answer: ProposeResponse) -> None:
        decision, event = answer.decision, operation.event
        assert event is not None
        done = decision.status is Status.DECIDED
        if self._is_agreed(event.subject):
            self._proposed_agreed(operation, event, decision)
            return
        differs = match_reason(OTHER_REVISION, decision.reason)
        if done or (decision.status is Status.REFUSED and differs):
            self._count('written' if done else 'compared')
            found = register_of(decision)
            if operation.request_id:
                self._checker.exactly_once.answered(
                    operation.request_id, done, decision.index, found
                )
            self._seen[event.subject] = found
            self.history.end(event, done, found)
            self._think(operation.client)
            return
        if self._try_later(operation, decision):
            return
        self._hold_well(operation, answer)
        self._not_applied(operation, decision.status, decision.reason)

    def _proposed_agreed(
        self, operation: _Operation, event: HistoryEvent, decision: Decision
    ) -> None:
        found = register_of(decision)
        done = decision.status is Status.DECIDED
        differs = match_reason(OTHER_AGREED_REVISION, decision.reason)
        # If the reported revision is the expected one, the refusal preceded it, in the same epoch.
        stood = differs and decision.revision != event.expected
        if done or (decision.status is Status.REFUSED and stood):
            self._count('agreed' if done else 'agreed compared')
            self._seen[event.subject] = found
            self.history.end(event, done, found)
            self._think(operation.client)
            return
        if self._try_later(operation, decision):
            return
        if operation.client < 0:
            # Only final requests must succeed; other clients may retry requests lost during the
            # faults.
            self._hold_well(operation, decision)
        self._not_applied(operation, decision.status, decision.reason)

    def _try_later(self, operation: _Operation, decision: Decision) -> bool:
        """Schedule a retry of a final request that was refused as overloaded."""
        if not self._must or code_of(decision.reason) is not ReasonCode.OVERLOADED:
            return False
        self._put_off += 1
        pause_ns = self._random.randrange(self._plan.think_ns)
        self._world.at(self._world.now_ns + pause_ns, lambda: self._once_more(operation))
        return True

    def _once_more(self, operation: _Operation) -> None:
        self._put_off -= 1
        self._ask_write(operation)

    def _not_applied(self, operation: _Operation, status: Status, reason: str) -> None:
        # An expired id says nothing about an earlier call.
        if status is Status.UNKNOWN or (reason == EXPIRED and operation.tries > 1):
            self._unclear(operation)
        else:
            self._refused(operation)

    def _refused(self, operation: _Operation) -> None:
        """Handle a result that promises that the operation never takes effect."""
        self._count('refused')
        assert operation.event is not None
        if operation.request_id:
            if not self._is_agreed(operation.subject):
                self._checker.exactly_once.refused(operation.request_id)
        self.history.drop(operation.event)
        self._think(operation.client)

    def _unclear(self, operation: _Operation) -> None:
        """Handle a call with an unknown outcome: repeat it or leave it open."""
        robot = self._robot()
        if self._is_agreed(operation.subject):
            known = self._world.boots(operation.robot) == operation.boots
            robot = operation.robot if known and self._world.up(operation.robot) else None
        if (
            robot is None
            or not operation.request_id
            or operation.tries == TRIES_MAX
            or self._random.random() < 0.3
        ):
            self._count('unknown')
            self._think(operation.client)
            return
        self._count('again')
        operation.robot = robot
        operation.tries += 1
        pause_ns = self._random.randrange(self._plan.think_ns)
        self._world.at(self._world.now_ns + pause_ns, lambda: self._again(operation))

    def _again(self, operation: _Operation) -> None:
        if self._is_agreed(operation.subject) and (
            self._world.boots(operation.robot) != operation.boots
        ):
            self._unclear(operation)
        elif self._world.up(operation.robot):
            self._ask_write(operation)
        else:
            self._unclear(operation)
