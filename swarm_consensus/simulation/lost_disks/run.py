"""
One seeded run: shifts, each with other robots, between which disks are emptied.

Clients write and read all the time, and a stop is requested in each shift. At the end all robots
run, except one that never comes. An operator then empties disks for as long as logs differ. The
swarm must serve again, unless it reports that the voters with a log are too few.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from functools import partial
from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding_kinds import LOGS_DIFFER
from swarm_consensus.core.log.raft.quorum import has_quorum
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output, RobotStatus, StatusReport
from swarm_consensus.features.keyvalue.messages import (
    KeyValueResponse,
    RangeRequest,
    RangeResponse,
    TransactionRequest,
)
from swarm_consensus.features.keyvalue.protocol.operations import Put, Transaction
from swarm_consensus.features.stop.messages import StopNotification, StopRequest, StopResponse
from swarm_consensus.features.stop.protocol.messages import Stop
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.lost_disks.checker import DiskChecker
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.probe import Probe
from swarm_consensus.simulation.trace import Trace
from swarm_consensus.simulation.world import World

# A shift has this many steps, each with one write and one read.
SHIFT_STEPS = 12
STEP_NS = 300 * MILLISECOND
# The step in which the stop is requested, and that from which robots count as sharing a log.
STOP_STEP = 6
SHARED_STEP = 8
START_NS_MAX = 400 * MILLISECOND
TIMEOUT_NS = SECOND
LAST_SHIFTS_MAX = 6
# The keys of the clients, and a limit above their number.
FIRST_KEY, LAST_KEY = 'key/', 'key0'
KEYS_MAX = 1_000


@value
class DiskReport:
    """A run that passed all checks, with the digest of its trace and counts of what happened."""

    seed: int
    digest: str
    totals: dict[str, int]


def _draw_configs(random: Random) -> list[RuntimeConfig]:
    robots = tuple(f'r{n + 1}' for n in range(random.choice([3, 3, 3, 4, 5, 5, 6])))
    name_probe_ns = random.choice([0, 200 * MILLISECOND])
    snapshot_entries = random.choice([7, 10_000, 10_000])
    voters_max = random.choice([3, 5, 5])
    return [
        RuntimeConfig(
            swarm='disks',
            robot=robot,
            robots=robots,
            tick_ns=20 * MILLISECOND,
            heartbeat_ticks=3,
            election_ticks=15,
            name_probe_ns=name_probe_ns,
            voters_max=voters_max,
            replace_ns=SECOND,
            snapshot_entries=snapshot_entries,
            trailing_entries=2,
        )
        for robot in robots
    ]


class DiskRun:
    """
    The run of one seed.

    :param trace: recorder of the run's events. Without one, the run is faster and has no digest.
    """

    def __init__(self, seed: int, trace: Trace | None = None) -> None:
        self._seed = seed
        self._trace = trace
        self._random = random = Random(f'{seed}/disks')
        configs = _draw_configs(random)
        faults = Faults(loss=random.choice([0, 0, 0.02, 0.1]))
        self._world = World(seed, configs, faults, self._hear, trace)
        self._robots = list(self._world.robots)
        for robot in self._robots:
            self._world.crash(robot)
        if random.random() < 0.3:
            self._robots.remove(random.choice(self._robots))
        most = len(configs) // 2 + 1
        # The number of disks that are lost after each shift that has served, and then none.
        self._loss_counts = random.choice([[1, 1, 1], [0, 1, 1], [1, 2], [most], [0, most, 1]])
        self._checker = DiskChecker(self._robots)
        self._totals: Counter[str] = Counter()
        self._statuses: dict[str, RobotStatus] = {}
        self._stops: dict[str, Collection[Stop]] = {}
        self._requested_stops: Collection[Stop] = ()
        # The start of each request, by its key.
        self._begun_ns: list[int] = []

    def run(self) -> DiskReport:
        """
        Run to the end.

        :raises InvariantBroken: a rule is violated.
        """
        emptied: list[str] = []
        for _ in range(self._random.randint(2, 4)):
            self._run_shift(self._draw_shift(emptied))
            emptied = self._lose_disks()
        self._run_shift(self._robots)
        self._choose_log()
        self._check_recovery()
        digest = '' if self._trace is None else self._trace.digest
        return DiskReport(self._seed, digest, dict(self._totals))

    # -- faults ------------------------------------------------------------------------------------

    @property
    def _running(self) -> list[str]:
        return [robot for robot in self._robots if self._world.up(robot)]

    def _draw_shift(self, emptied: list[str]) -> list[str]:
        """Return the robots of a shift: often a bare majority, which includes the empty disks."""
        random = self._random
        order = random.sample(self._robots, len(self._robots))
        if random.random() < 0.9:
            order.sort(key=lambda robot: robot not in emptied)
        least = len(self._world.robots) // 2 + 1
        return order[: random.choice([least, random.randint(least, len(order))])]

    def _lose_disks(self) -> list[str]:
        """Switch most robots off, empty some disks, and return their robots."""
        random = self._random
        count = self._loss_counts.pop(0) if self._serving and self._loss_counts else 0
        share = random.choice([0.6, 1, 1])
        self._switch_off([robot for robot in self._running if random.random() < share])
        off = [robot for robot in self._robots if not self._world.up(robot)]
        emptied = random.sample(off, min(count, len(off)))
        for robot in emptied:
            self._empty_disk(robot)
        return emptied

    def _start(self, robot: str) -> None:
        self._world.start(robot)
        self._checker.disks[robot].up_since_ns = self._world.now_ns

    def _switch_off(self, robots: Collection[str]) -> None:
        for robot in robots:
            self._random.choice([self._world.crash, self._world.leave])(robot)
            self._checker.disks[robot].up_since_ns = None
            self._statuses.pop(robot, None)

    def _empty_disk(self, robot: str) -> None:
        now_ns = self._world.now_ns
        self._world.observer.noted(now_ns, f'{robot} gets an empty disk')
        self._world.replace_disk(robot, clock_ms=now_ns // MILLISECOND)
        self._checker.on_disk_lost(robot)
        self._totals['disks lost'] += 1

    # -- shifts ------------------------------------------------------------------------------------

    def _run_shift(self, robots: Collection[str]) -> None:
        world = self._world
        self._switch_off([robot for robot in self._running if robot not in robots])
        for robot in robots:
            if not world.up(robot):
                start_ns = world.now_ns + self._random.randrange(START_NS_MAX)
                world.at(start_ns, partial(self._start, robot))
        serving = set(robots)
        for step in range(SHIFT_STEPS):
            if step == STOP_STEP:
                self._request_stop()
            if self._running:
                self._write_and_read()
            world.run(world.now_ns + STEP_NS)
            self._check_states()
            if step >= SHARED_STEP:
                serving.intersection_update(self._serving)
        self._checker.on_shared_log({robot: self._probe(robot).digest for robot in sorted(serving)})
        self._check_stop()

    @property
    def _serving(self) -> list[str]:
        return [robot for robot, status in self._statuses.items() if status.has_quorum]

    def _probe(self, robot: str) -> Probe:
        runtime = self._world.runtime(robot)
        assert runtime is not None, f'{robot} is off'
        return Probe(runtime)

    def _new_key(self) -> int:
        self._begun_ns.append(self._world.now_ns)
        return len(self._begun_ns) - 1

    def _write_and_read(self) -> None:
        key = self._new_key()
        write = Transaction((Put(f'{FIRST_KEY}{key}', b''),))
        request = TransactionRequest(key, write, '', TIMEOUT_NS)
        self._world.put(self._random.choice(self._running), request)
        read = RangeRequest(self._new_key(), FIRST_KEY, LAST_KEY, KEYS_MAX, True, TIMEOUT_NS)
        self._world.put(self._random.choice(self._running), read)

    def _request_stop(self) -> None:
        robot = self._random.choice(self._running)
        self._world.put(robot, StopRequest(self._new_key(), True, 0))

    def _hear(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, StatusReport):
            self._statuses[robot] = output.status
        elif isinstance(output, StopNotification):
            self._stops[robot] = output.stops
        elif isinstance(output, StopResponse):
            self._requested_stops = [stop for stop in output.stops if stop.robot == robot]
        elif isinstance(output, KeyValueResponse) and output.status is Status.DECIDED:
            self._totals['writes'] += 1
            self._checker.on_written(f'{FIRST_KEY}{output.key}', now_ns, {robot, *self._serving})
        elif isinstance(output, RangeResponse) and output.status is Status.DECIDED:
            self._totals['reads'] += 1
            keys = frozenset(item.key for item in output.items)
            self._checker.on_read(robot, self._begun_ns[output.key], keys)

    # -- checks ------------------------------------------------------------------------------------

    def _check_states(self) -> None:
        for robot in self._running:
            index, keys = self._probe(robot).keys(FIRST_KEY, LAST_KEY, KEYS_MAX)
            self._checker.on_applied(robot, index, keys)

    def _check_stop(self) -> None:
        if not self._requested_stops:
            raise InvariantBroken('stops', 'the request for a stop has made none')
        for robot in self._running:
            if not set(self._requested_stops) <= set(self._stops.get(robot, ())):
                raise InvariantBroken('stops', f'{robot} has not got {self._requested_stops}')
        self._requested_stops = ()

    def _halted_robots(self) -> list[str]:
        return sorted(
            robot
            for robot, status in self._statuses.items()
            if any(finding.code == LOGS_DIFFER.code for finding in status.findings)
        )

    def _choose_log(self) -> None:
        """Follow the finding: empty the disks of halted robots, until the others resume."""
        if self._halted_robots():
            self._totals['runs with different logs'] += 1
        remaining = list(self._robots)
        while halted := self._halted_robots():
            candidates = [robot for robot in halted if robot in remaining]
            if len(remaining) == 1 or not candidates:
                raise InvariantBroken('way out', f'{halted} are halted, but one log is left')
            robot = self._random.choice(candidates)
            remaining.remove(robot)
            self._switch_off([robot])
            self._empty_disk(robot)
            self._checker.on_log_chosen()
            self._run_shift(self._robots)
            if self._halted_robots():
                # If the end of a halt is lost on the radio, the last report must expire.
                self._run_shift(self._robots)

    def _check_recovery(self) -> None:
        """Check that all robots serve, unless too few voters have kept their logs."""
        for _ in range(LAST_SHIFTS_MAX):
            probes = [self._probe(robot) for robot in self._robots]
            intact = {probe.name for probe in probes if not probe.lost}
            newest = max(probes, key=lambda probe: probe.end)
            if not has_quorum(newest.membership, intact) and len(intact) < len(probes):
                self._totals['runs that need a recovery'] += 1
                return
            writes = self._totals['writes']
            self._run_shift(self._robots)
            if self._totals['writes'] > writes and len(self._serving) == len(self._robots):
                return
        raise InvariantBroken('convergence', f'only {self._serving} serve')


def run_seed(seed: int, lines_max: int = 0) -> tuple[DiskReport | None, Exception | None, Trace]:
    """
    Run a seed.

    :param lines_max: maximum number of trace lines to keep.
    :returns: the report or the exception, and the trace.
    """
    trace = Trace(lines_max)
    try:
        return DiskRun(seed, trace).run(), None, trace
    except Exception as error:  # noqa: BLE001 - any exception is a failure of the seed
        return None, error, trace
