"""
Benchmark of a returning robot that catches up on a stream from a peer with a small byte budget: its
throughput and its effect on the Raft log.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from statistics import median

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.members.messages import TransferRequest
from swarm_consensus.features.event_log.protocol.holders import holders
from swarm_consensus.features.event_log.protocol.records import Channel, NewRecord, RecordAppend
from swarm_consensus.features.event_log.runtime.feature import copy_sizes
from swarm_consensus.features.event_log.settings import EventLogSettings, StreamSettings
from swarm_consensus.features.event_log.store.book import Key
from swarm_consensus.features.event_log.store.transfers import OutgoingBatch
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.probe import Probe
from swarm_testing.simulations.event_log.robots import EPOCH_NS, RobotLogs

ROBOTS = ('r1', 'r2', 'r3')
STREAM = 'events'
WRITER, LATE, OTHER = holders('r1', STREAM, len(ROBOTS), ROBOTS)
WAIT_NS_MAX = 3600 * SECOND
EVENTS = Channel('/events')
RECORD_BYTES = 1_000
COMMIT_EVERY_NS = 100 * MILLISECOND


@value
class Report:
    """
    The result of a run.

    :param share: fraction of one robot's byte budget spent on record data.
    :param idle_ms: median and maximum commit latency before the catch-up.
    :param busy_ms: median and maximum commit latency during the catch-up.
    :param elections: number of leader changes during the catch-up.
    """

    share: float
    idle_ms: tuple[float, float]
    busy_ms: tuple[float, float]
    elections: int


class CatchingUp(RobotLogs):
    """
    One run of the catch-up benchmark.

    :param rate: byte budget of each robot.
    :param seconds: size of the backlog, in seconds of the full byte budget.
    """

    def __init__(self, seed: int, rate: int, seconds: int) -> None:
        configs = [
            RuntimeConfig(
                swarm='late', robot=robot, robots=ROBOTS, policies=(), name_probe_ns=0,
                bytes_per_second=rate,
            ).having(EventLogSettings(copies=True))
            for robot in ROBOTS
        ]  # fmt: skip
        self._contents = Random(seed)
        self._rate = rate
        self._count = rate * seconds // RECORD_BYTES
        self._begun: dict[int, int] = {}
        self._took_ms: list[float] = []
        super().__init__(
            seed,
            configs,
            {STREAM: 2},
            StreamSettings(bytes_max=1 << 30),
            cut=lambda: OutgoingBatch(*copy_sizes(configs[0])),
        )

    def hear(self, now_ns: int, robot: str, output: Output) -> None:
        """Record the latency of each commit."""
        super().hear(now_ns, robot, output)
        if isinstance(output, KeyValueResponse) and output.key in self._begun:
            self._took_ms.append((now_ns - self._begun.pop(output.key)) / MILLISECOND)

    def _commit(self, robot: str, until_ns: int) -> None:
        """Make a robot commit periodically."""
        key = self.world.now_ns
        if key < until_ns:
            self.world.at(key + COMMIT_EVERY_NS, lambda: self._commit(robot, until_ns))
            self._begun[key] = key
            self.world.put(robot, KeyValueRequest(key, Put('k', b'v'), '', 5 * SECOND))

    def _commits(self) -> tuple[float, float]:
        taken, self._took_ms = sorted(self._took_ms), []
        return taken[len(taken) // 2], taken[-1]

    def _end(self, robot: str) -> int:
        now_ns = EPOCH_NS + self.world.now_ns
        stream = self.logs[robot].book.opened(Key(WRITER, STREAM), now_ns, make=False)
        return 0 if stream is None else stream.end

    def _wait(self, what: str, has_happened: Callable[[], object]) -> None:
        until_ns = self.world.now_ns + WAIT_NS_MAX
        while not has_happened():
            if self.world.now_ns >= until_ns:
                raise InvariantBroken('streams', f'waited in vain for {what}')
            self.world.run(self.world.now_ns + 10 * MILLISECOND)

    def _fall_behind(self) -> None:
        """Write all records while the late robot is down, then restart it to fetch them."""
        self.world.crash(LATE)
        # If it was the leader, that election must not count as one of the catch-up.
        self._wait('a leader', lambda: Role.LEADER in (self._look(WRITER)[0], self._look(OTHER)[0]))
        for number in range(0, self._count, 50):
            # Use random data so that compression has no effect.
            records = [NewRecord(self._contents.randbytes(RECORD_BYTES), EVENTS) for _ in range(50)]
            append = RecordAppend(tuple(records), 'p', number + 1)
            self.append(WRITER, STREAM, append, 1, lambda _: None)
        self.world.start(LATE)
        self._wait('the first records', lambda: self._end(LATE))

    def run(self) -> Report:
        """Run the benchmark and measure commit latency."""
        world = self.world
        world.run(10 * SECOND)
        self._commit(OTHER, world.now_ns + 10 * SECOND)
        world.run(world.now_ns + 11 * SECOND)
        idle_ms = self._commits()
        self._fall_behind()
        begun_ns, had = world.now_ns, self._end(LATE)
        term = self._look(OTHER)[1]
        self._commit(OTHER, begun_ns + WAIT_NS_MAX)
        self._wait('the last records', lambda: self._end(LATE) == self._end(WRITER))
        copied = (self._end(LATE) - had) * RECORD_BYTES
        share = copied * SECOND / ((world.now_ns - begun_ns) * self._rate)
        return Report(share, idle_ms, self._commits(), self._look(OTHER)[1] - term)

    def run_elections(self, count: int) -> tuple[float, float]:
        """
        Return the median election time before and during catch-up, in ms; replaces `run`.

        :raises ValueError: the robot caught up before the last election.
        """
        self.world.run(10 * SECOND)
        idle_ms = median([self._election_ms() for _ in range(count)])
        self._fall_behind()
        busy_ms = median([self._election_ms() for _ in range(count)])
        if self._end(LATE) == self._end(WRITER):
            raise ValueError(f'too few records for {count} elections; give more seconds')
        return idle_ms, busy_ms

    def _election_ms(self) -> float:
        """Return how long the two copying robots take to elect a leader."""
        world = self.world
        world.put(OTHER, TransferRequest(0, OTHER, 5 * SECOND))
        self._wait('the transfer', lambda: self._look(OTHER)[0] is Role.LEADER)
        world.run(world.now_ns + SECOND // 4)
        world.crash(OTHER)
        begun_ns = world.now_ns
        self._wait('a leader', lambda: Role.LEADER in (self._look(WRITER)[0], self._look(LATE)[0]))
        took_ms = (world.now_ns - begun_ns) / MILLISECOND
        world.start(OTHER)
        world.run(world.now_ns + SECOND)
        return took_ms

    def _look(self, robot: str) -> tuple[Role, int]:
        runtime = self.world.runtime(robot)
        assert runtime is not None
        return Probe(runtime).look()[:2]
