"""
Changing calls of simulated clients, with the retries and the results of the real client.

An unanswered request is resent to the next robot while its earlier attempts are still pending.
The real client's `Attempts` decides which response ends the call, and with what status.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.client.attempts import Attempts, Resend, UnknownIds
from swarm_consensus.core.decide.beliefs.messages import ProposeRequest, ProposeResponse
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, KeyValueResponse
from swarm_consensus.simulation.world import World

WriteRequest = ProposeRequest | KeyValueRequest
WriteResponse = ProposeResponse | KeyValueResponse

# Time allowed for a response after the robot's own deadline, as in the real client.
GRACE_NS = SECOND // 2
# The real client resends after 1 s. Simulated faults are short, so most calls resend sooner.
RESEND_NS = (50 * MILLISECOND, 200 * MILLISECOND, SECOND)


@dataclass(slots=True)
class _Call:
    """
    A call in progress.

    :param robot: the robot of the latest attempt.
    :param boots: the boot count of the first robot at the first attempt.
    :param deadline_ns: when the request's timeout expires.
    :param on_end: receives the result; None once the call has ended.
    """

    client: int
    request: WriteRequest
    retry: Resend
    attempts: Attempts[WriteResponse]
    robot: str
    boots: int
    deadline_ns: int
    resend_ns: int
    on_end: Callable[[WriteResponse], None] | None


class SimulatedCalls:
    """
    The changing calls of all clients.

    :param keys: source of request keys.
    :ivar overlapping: number of attempts sent while another attempt of the call was pending.
    """

    def __init__(self, world: World, keys: Iterator[int], random: Random) -> None:
        self.overlapping = 0
        self._world = world
        self._keys = keys
        self._random = random
        self._pending: dict[int, tuple[str, _Call]] = {}
        self._running = 0
        self._unknown_ids = UnknownIds()

    @property
    def open(self) -> int:
        """Return the number of calls in progress and of attempts without a response."""
        return self._running + len(self._pending)

    def start(
        self,
        client: int,
        robot: str,
        request: WriteRequest,
        retry: Resend,
        unknown: Callable[[str], WriteResponse],
        on_end: Callable[[WriteResponse], None],
    ) -> None:
        """
        Start a call at a running robot; each attempt gets its own key and timeout.

        :param unknown: builds the result with the status UNKNOWN from a reason.
        """
        world = self._world
        deadline_ns = world.now_ns + request.timeout_ns
        call = _Call(
            client=client,
            request=request,
            retry=retry,
            attempts=Attempts(unknown),
            robot=robot,
            boots=world.boots(robot),
            deadline_ns=deadline_ns,
            resend_ns=self._random.choice(RESEND_NS),
            on_end=on_end,
        )
        self._running += 1
        world.at(deadline_ns + GRACE_NS, lambda: self._time_out(call))
        self._plan_resend(call)
        self._send(call, robot)

    def hear(self, response: WriteResponse) -> None:
        """Handle the response to an attempt."""
        _, call = self._pending.pop(response.key)
        if call.on_end is not None:
            result = call.attempts.on_response(
                response, was_unknown=lambda: call.request.request_id in self._unknown_ids
            )
            if result is not None:
                self._end(call, result)

    def lose(self, robot: str) -> None:
        """Handle a robot crash: its pending attempts get no response."""
        for key, (place, call) in tuple(self._pending.items()):
            if place == robot:
                del self._pending[key]
                call.attempts.on_lost()

    def _send(self, call: _Call, robot: str) -> None:
        world = self._world
        key = next(self._keys)
        left_ns = max(MILLISECOND, call.deadline_ns - world.now_ns)
        request = replace(call.request, key=key, timeout_ns=left_ns)
        self.overlapping += any(other is call for _, other in self._pending.values())
        self._pending[key] = (robot, call)
        call.robot = robot
        call.attempts.on_sent()
        world.observer.noted(world.now_ns, f'client {call.client} asks {robot}: {request}')
        world.put(robot, request)

    def _plan_resend(self, call: _Call) -> None:
        if call.retry is not Resend.NEVER:
            self._world.at(self._world.now_ns + call.resend_ns, lambda: self._resend(call))

    def _resend(self, call: _Call) -> None:
        if call.on_end is None:
            return
        self._plan_resend(call)
        world = self._world
        robots: tuple[str, ...]
        if call.retry is Resend.SAME_ROBOT:
            robots = (call.robot,) if world.boots(call.robot) == call.boots else ()
        else:
            after = world.robots.index(call.robot) + 1
            robots = world.robots[after:] + world.robots[:after]
        robot = next(filter(world.up, robots), None)
        if robot is not None:
            self._send(call, robot)

    def _time_out(self, call: _Call) -> None:
        if call.on_end is not None:
            self._end(call, call.attempts.timeout_result('no response before the deadline'))

    def _end(self, call: _Call, result: WriteResponse) -> None:
        on_end = call.on_end
        call.on_end = None
        assert on_end is not None
        self._running -= 1
        answer = result.decision if isinstance(result, ProposeResponse) else result
        if answer.status is Status.UNKNOWN:
            self._unknown_ids.add(call.request.request_id)
        self._world.observer.noted(self._world.now_ns, f'client {call.client} gets {result}')
        on_end(result)
