"""A program that reads the stream `orders` with the client's `Consumer`, in virtual time."""

from __future__ import annotations

from collections import defaultdict

from swarm_consensus.core.client.loops import AsyncioLoop
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.event_log.client.consumers import Consumer
from swarm_consensus.features.event_log.client.methods import _page_from, _read_request
from swarm_consensus.features.event_log.client.values import LogPage
from swarm_testing.simulations.months.programs import ProgramLoop, RobotKeys, until
from swarm_testing.simulations.months.swarm import NightlySwarm

TTL_S = 4.0


class RobotLog:
    """The event log of a client, read from the stores of the robots."""

    def __init__(self, swarm: NightlySwarm, robot: str) -> None:
        self._swarm = swarm
        self._robot = robot

    def of(self, robot: str) -> RobotLog:
        return RobotLog(self._swarm, robot or self._robot)

    async def read(self, stream: str, *, offset=None, count_max=1000, wait=0.0) -> LogPage:
        robot = self._swarm.robots[self._robot]
        request = _read_request(stream, offset, None, False, count_max, wait)
        responses = robot.call(robot.streams.read, request)
        page = _page_from((await until(lambda: responses))[0])
        assert page.status == Status.DECIDED, page
        return page


class BillingProgram:
    """Runs once a day, and resumes from the positions that it has committed."""

    def __init__(self, swarm: NightlySwarm, crew: tuple[str, ...]) -> None:
        self._swarm = swarm
        self._crew = crew
        self._loop = ProgramLoop(swarm)
        self._next_offsets: dict[str, int] = defaultdict(int)

    def consume(self, robot: str, count: int, *, crashes: bool) -> None:
        """Process `count` records. A crash leaves the program's leases and locks in the store."""
        has_ended = self._loop.start(self._consume(robot, count, crashes))
        self._swarm.wait(f'{count} records are consumed', has_ended)

    async def _consume(self, robot: str, count: int, crashes: bool) -> None:
        keys = RobotKeys(self._swarm, robot)
        log = RobotLog(self._swarm, robot)
        consumer = Consumer(log, keys, AsyncioLoop(), 'orders', 'billing', self._crew, TTL_S)
        async with consumer:
            for _ in range(count):
                record = await anext(consumer)
                expected = self._next_offsets[consumer.robot]
                assert record.offset == expected, (
                    f'{consumer.robot}: {record.offset}, not {expected}'
                )
                self._next_offsets[consumer.robot] += 1
            await consumer.done()
            keys.cut_off = crashes
