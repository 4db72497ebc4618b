"""
Clients of a simulated swarm that propose, compare and set, read, and retry.

Each client runs one operation at a time. An attempt without a definite response, after a timeout or
a crash, may be retried at another robot with the same request id. An operation that never gets a
definite response stays in the history with an unknown outcome.
"""

from __future__ import annotations

from dataclasses import dataclass
from random import Random

from swarm_consensus.core.decisions.messages import (
    DecisionReadRequest,
    DecisionReadResponse,
    ProposeRequest,
    ProposeResponse,
)
from swarm_consensus.core.decisions.types import ANY_REVISION, Decision, Status
from swarm_consensus.core.runtime.config import SECOND
from swarm_consensus.core.runtime.events import Output
from swarm_consensus.features.keyvalue.messages import (
    KeyValueRequest,
    KeyValueResponse,
    RangeRequest,
    RangeResponse,
)
from swarm_consensus.features.keyvalue.protocol.operations import Expected, Put, key_after
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.checks.history import History, HistoryEvent
from swarm_consensus.simulation.checks.invariant_checker import InvariantChecker
from swarm_consensus.simulation.checks.invariants import register_of
from swarm_consensus.simulation.checks.oracle import KEY
from swarm_consensus.simulation.checks.register import UNDECIDED, Register, RegisterCallKind
from swarm_consensus.simulation.plan import Plan
from swarm_consensus.simulation.world import World

TRIES_MAX = 4
# Reason text for an applied command whose expectation failed; any other refusal means that the
# attempt is not in the log.
STANDS = 'stands at revision'
# Reason text of a robot that rejects proposals because its byte budget is exhausted.
OVERLOADED = 'OVERLOADED'
# Timeout of the final requests, which must succeed.
WELL_NS = 5 * SECOND
# Timeout factor with a byte budget: a returning robot may need a snapshot first.
BUDGET_FACTOR = 4


@dataclass(slots=True)
class _Try:
    """
    A pending attempt of a client.

    :param event: the operation in the history; None for a read that is not recorded.
    :param request_id: '' lets the robot generate the id.
    :param boots: the robot's boot count at the time of the attempt; request ids for agreed subjects
        are only known to one boot of one robot.
    """

    client: int
    robot: str
    subject: str
    event: HistoryEvent | None
    linearizable: bool
    request_id: str
    tries: int
    refused: int
    boots: int = 0


class Clients:
    """
    All clients of a run.

    :param random: source of the clients' random choices.
    """

    def __init__(self, plan: Plan, world: World, checker: InvariantChecker, random: Random) -> None:
        self.history = History()
        self.outcomes: dict[str, int] = {}
        self._plan = plan
        self._world = world
        self._checker = checker
        self._random = random
        self._keys = 0
        self._open: dict[int, _Try] = {}
        self._seen: dict[str, Register] = {}
        self._ended = False
        self._must = False
        # Number of postponed attempts waiting for a retry.
        self._put_off = 0

    @property
    def open(self) -> int:
        """Return the number of pending and postponed attempts."""
        return len(self._open) + self._put_off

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
            event = self.history.begin(
                f'last read@{robot}', 'end', RegisterCallKind.READ, '', ANY_REVISION
            )
            self._ask_read(_Try(-1, robot, 'end', event, True, '', 1, 0))
            if self._plan.agreed:
                # Use one subject per robot, since one of two concurrent proposals would be refused.
                subject = f'{self._plan.agreed[0]}/{robot}'
                self._write(-1, robot, subject)
                self._read_agreed(-1, robot, subject)

    def _count(self, outcome: str) -> None:
        self.outcomes[outcome] = self.outcomes.get(outcome, 0) + 1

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
            name = f'read{self._keys + 1}@{robot}'
            event = self.history.begin(name, subject, RegisterCallKind.READ, '', ANY_REVISION)
        elif kind > 0.9 or linearizable:
            # Read the log rather than one subject.
            subject = ''
        self._ask_read(_Try(client, robot, subject, event, linearizable, '', 1, 0))

    def _read_agreed(self, client: int, robot: str, subject: str) -> None:
        name = f'read{self._keys + 1}@{robot}'
        event = self.history.begin(name, subject, RegisterCallKind.READ, '', ANY_REVISION)
        self._ask_read(_Try(client, robot, subject, event, True, '', 1, 0))

    def _is_agreed(self, subject: str) -> bool:
        return bool(self._plan.agreed) and subject.startswith(self._plan.agreed[0])

    def _ask_read(self, attempt: _Try) -> None:
        self._keys += 1
        self._open[self._keys] = attempt
        if attempt.linearizable and not self._is_agreed(attempt.subject):
            self._checker.reads.begun(self._keys)
        request = DecisionReadRequest(
            self._keys, attempt.subject, 1, 10_000, attempt.linearizable, self._timeout_ns()
        )
        self._note(attempt, request)
        self._world.put(attempt.robot, request)

    def _write(self, client: int, robot: str, subject: str) -> None:
        random = self._random
        name = f'w{self._keys + 1}'
        expected = ANY_REVISION
        if random.random() < 0.5:
            revision = self._seen.get(subject, UNDECIDED)[0]
            expected = max(0, revision + random.choice([0, 0, 0, 1, -1]))
        event = self.history.begin(name, subject, RegisterCallKind.WRITE, name, expected)
        request_id = '' if random.random() < 0.2 else name
        self._ask_write(_Try(client, robot, subject, event, False, request_id, 1, 0))

    def _touch_key(self, client: int, robot: str, name: str) -> None:
        """Put or read a key."""
        random, subject = self._random, KEY + name
        if random.random() < self._plan.reads:
            event = self.history.begin(
                f'range{self._keys + 1}@{robot}', subject, RegisterCallKind.READ, '', ANY_REVISION
            )
            self._ask_range(_Try(client, robot, subject, event, True, '', 1, 0))
            return
        choice = f'p{self._keys + 1}'
        expected = ANY_REVISION
        if random.random() < 0.5:
            expected = max(0, self._seen.get(subject, UNDECIDED)[0] + random.choice([0, 0, 1]))
        event = self.history.begin(choice, subject, RegisterCallKind.PUT, choice, expected)
        request_id = '' if random.random() < 0.2 else choice
        self._ask_write(_Try(client, robot, subject, event, False, request_id, 1, 0))

    def _ask_range(self, attempt: _Try) -> None:
        self._keys += 1
        self._open[self._keys] = attempt
        self._checker.reads.begun(self._keys)
        name = attempt.subject.removeprefix(KEY)
        request = RangeRequest(self._keys, name, key_after(name), 1, True, self._timeout_ns())
        self._note(attempt, request)
        self._world.put(attempt.robot, request)

    def _ask_write(self, attempt: _Try) -> None:
        event = attempt.event
        assert event is not None
        self._keys += 1
        self._open[self._keys] = attempt
        attempt.boots = self._world.boots(attempt.robot)
        if event.kind is RegisterCallKind.PUT:
            put = Put(
                event.subject.removeprefix(KEY),
                event.choice.encode(),
                expected=Expected(version=event.expected),
            )
            question = KeyValueRequest(self._keys, put, attempt.request_id, self._timeout_ns())
            self._note(attempt, question)
            self._world.put(attempt.robot, question)
            return
        request = ProposeRequest(
            self._keys,
            event.subject,
            event.choice,
            bytes(self._random.choice(self._plan.value_bytes)),
            event.expected,
            attempt.request_id,
            self._timeout_ns(),
        )
        self._note(attempt, request)
        self._world.put(attempt.robot, request)

    def _timeout_ns(self) -> int:
        if not self._must:
            return self._random.choice(self._plan.timeouts_ns)
        return WELL_NS * (BUDGET_FACTOR if self._plan.configs[0].rate_per_peer else 1)

    def _note(self, attempt: _Try, what: object) -> None:
        self._world.observer.noted(
            self._world.now_ns, f'client {attempt.client} asks {attempt.robot}: {what}'
        )

    # -- responses ---------------------------------------------------------------------------------

    def hear(self, robot: str, output: Output) -> None:
        """Handle an output of a robot."""
        if isinstance(output, ProposeResponse):
            self._proposed(self._open.pop(output.key), output)
        elif isinstance(output, DecisionReadResponse):
            self._was_read(output.key, self._open.pop(output.key), output)
        elif isinstance(output, KeyValueResponse):
            if output.key < 0:
                # The robot's own request, for its shared state or a format upgrade.
                return
            self._was_put(self._open.pop(output.key), output)
        elif isinstance(output, RangeResponse):
            self._ranged(output.key, self._open.pop(output.key), output)

    def lose(self, robot: str) -> None:
        """Handle a robot crash: its pending requests get no response."""
        for key, attempt in tuple(self._open.items()):
            if attempt.robot == robot:
                del self._open[key]
                if attempt.event is not None and attempt.event.kind is not RegisterCallKind.READ:
                    self._unclear(attempt)
                else:
                    self._unread(attempt)

    def _ranged(self, key: int, attempt: _Try, answer: RangeResponse) -> None:
        if answer.status is not Status.DECIDED:
            self._hold_well(attempt, answer)
            self._unread(attempt)
            return
        self._count('ranged')
        found = UNDECIDED
        if answer.items:
            found = (answer.items[0].version, answer.items[0].value.decode())
        name = attempt.subject.removeprefix(KEY)
        self._checker.reads.ranged(key, name, answer.applied_index, found)
        assert attempt.event is not None
        self._seen[attempt.subject] = found
        self.history.end(attempt.event, True, found)
        self._think(attempt.client)

    def _was_put(self, attempt: _Try, answer: KeyValueResponse) -> None:
        event, result = attempt.event, answer.result
        assert event is not None
        if result is None:
            self._hold_well(attempt, answer)
            self._not_applied(attempt, answer.status)
            return
        done = answer.status is Status.DECIDED
        self._count('put' if done else 'put compared')
        found = (result.version, event.choice if done else '')
        if attempt.request_id:
            self._checker.exactly_once.answered(attempt.request_id, done, result.index, found)
        self._seen[event.subject] = found
        self.history.end(event, done, found)
        self._think(attempt.client)

    def _was_read(self, key: int, attempt: _Try, answer: DecisionReadResponse) -> None:
        if answer.status is not Status.DECIDED:
            self._hold_well(attempt, answer)
            self._unread(attempt)
            return
        if self._is_agreed(attempt.subject):
            self._count('read agreed')
        else:
            self._count('read')
            self._checker.reads.answered(
                key, attempt.subject, answer.applied_index, answer.decisions, answer.history_from
            )
        if attempt.event is not None:
            found = register_of(answer.decisions[0]) if answer.decisions else UNDECIDED
            self._seen[attempt.subject] = found
            self.history.end(attempt.event, True, found)
        self._think(attempt.client)

    def _hold_well(self, attempt: _Try, answer: object) -> None:
        if self._must:
            raise InvariantBroken('convergence', f'all is healed, and {attempt} ends as {answer}')

    def _unread(self, attempt: _Try) -> None:
        self._count('not read')
        if attempt.event is not None:
            self.history.drop(attempt.event)
        self._think(attempt.client)

    def _proposed(self, attempt: _Try, answer: ProposeResponse) -> None:
        decision, event = answer.decision, attempt.event
        assert event is not None
        done = decision.status is Status.DECIDED
        if self._is_agreed(event.subject):
            self._proposed_agreed(attempt, event, decision)
            return
        if done or (decision.status is Status.REFUSED and STANDS in decision.reason):
            self._count('written' if done else 'compared')
            found = register_of(decision)
            if attempt.request_id:
                self._checker.exactly_once.answered(attempt.request_id, done, decision.index, found)
            self._seen[event.subject] = found
            self.history.end(event, done, found)
            self._think(attempt.client)
            return
        if self._try_later(attempt, decision):
            return
        self._hold_well(attempt, answer)
        self._not_applied(attempt, decision.status)

    def _proposed_agreed(self, attempt: _Try, event: HistoryEvent, decision: Decision) -> None:
        found = register_of(decision)
        done = decision.status is Status.DECIDED
        # If the reported revision is the expected one, the refusal preceded it, in the same epoch.
        stood = STANDS in decision.reason and decision.revision != event.expected
        if done or (decision.status is Status.REFUSED and stood):
            self._count('agreed' if done else 'agreed compared')
            self._seen[event.subject] = found
            self.history.end(event, done, found)
            self._think(attempt.client)
            return
        if self._try_later(attempt, decision):
            return
        if attempt.client < 0:
            # Only final requests must succeed; other clients may retry requests lost during the
            # faults.
            self._hold_well(attempt, decision)
        if decision.status in (Status.UNKNOWN, Status.NO_QUORUM):
            # At this level, a proposal waiting for a quorum stays active.
            self._unclear(attempt)
        else:
            # The proposal was definitely not decided.
            attempt.refused += 1
            self._refused(attempt)

    def _try_later(self, attempt: _Try, decision: Decision) -> bool:
        """Schedule a retry of a final request that was refused as overloaded."""
        if not self._must or OVERLOADED not in decision.reason:
            return False
        self._put_off += 1
        pause_ns = self._random.randrange(self._plan.think_ns)
        self._world.at(self._world.now_ns + pause_ns, lambda: self._once_more(attempt))
        return True

    def _once_more(self, attempt: _Try) -> None:
        self._put_off -= 1
        self._ask_write(attempt)

    def _not_applied(self, attempt: _Try, status: Status) -> None:
        if status in (Status.REFUSED, Status.NO_QUORUM):
            attempt.refused += 1
            self._refused(attempt)
        else:
            self._unclear(attempt)

    def _refused(self, attempt: _Try) -> None:
        """Handle an attempt that is not in the log and never will be."""
        if attempt.refused < attempt.tries:
            # An earlier attempt may still be in the log.
            self._unclear(attempt)
            return
        self._count('refused')
        assert attempt.event is not None
        if attempt.request_id:
            if not self._is_agreed(attempt.subject):
                self._checker.exactly_once.refused(attempt.request_id)
        self.history.drop(attempt.event)
        self._think(attempt.client)

    def _unclear(self, attempt: _Try) -> None:
        """Handle an attempt with an unknown outcome: retry it or leave it open."""
        robot = self._robot()
        if self._is_agreed(attempt.subject):
            known = self._world.boots(attempt.robot) == attempt.boots
            robot = attempt.robot if known and self._world.up(attempt.robot) else None
        if (
            robot is None
            or not attempt.request_id
            or attempt.tries == TRIES_MAX
            or self._random.random() < 0.3
        ):
            self._count('unknown')
            self._think(attempt.client)
            return
        self._count('again')
        attempt.robot = robot
        attempt.tries += 1
        pause_ns = self._random.randrange(self._plan.think_ns)
        self._world.at(self._world.now_ns + pause_ns, lambda: self._again(attempt))

    def _again(self, attempt: _Try) -> None:
        if self._is_agreed(attempt.subject) and (self._world.boots(attempt.robot) != attempt.boots):
            self._unclear(attempt)
        elif self._world.up(attempt.robot):
            self._ask_write(attempt)
        else:
            attempt.refused += 1
            self._unclear(attempt)
