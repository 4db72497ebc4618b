"""
One seeded run: robots write replicated streams under crashes at any step of a write, partitions and
full disks. Then disks are lost, robots leave permanently, and finally the maximum tolerated number
go down. No acknowledged record may be lost, duplicated, reordered or skipped.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.members.messages import VoterChangeRequest
from swarm_consensus.features.event_log.protocol.holders import holders
from swarm_consensus.features.event_log.protocol.records import (
    Appended,
    Channel,
    NewRecord,
    Reason,
    RecordAppend,
)
from swarm_consensus.features.event_log.settings import EventLogSettings, StreamSettings
from swarm_consensus.features.event_log.store.book import Key
from swarm_consensus.features.event_log.store.stream import Stream
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.nemesis.power import Blackouts, Crashes
from swarm_consensus.simulation.nemesis.radio import Clogs, Cuts, Gaps, Weather
from swarm_consensus.simulation.nemesis.trouble import Trouble
from swarm_consensus.simulation.probe import Probe
from swarm_testing.simulations.event_log.robots import EPOCH_NS, RobotLogs

TROUBLES: tuple[type[Trouble], ...] = (Weather, Cuts, Gaps, Clogs, Crashes, Blackouts)
TROUBLED_NS = 5 * SECOND
CALM_NS_MAX = 120 * SECOND
BEAT_NS = 150 * MILLISECOND
REPEAT_NS = SECOND
STREAM = 'notes'
NOTES = Channel('/notes')
SETTINGS = StreamSettings(bytes_max=4_000_000)


@value
class Report:
    """The result of a run."""

    robots: int
    copies: int
    records: int
    boots: int
    losses: int


class Producer:
    """
    A client that writes numbered records at one robot and retries until acknowledged.

    :ivar places: offset of each acknowledged record, by its number.
    """

    def __init__(self, robot: str, random: Random) -> None:
        self.robot = robot
        self.places: dict[int, int] = {}
        self.repeat_ns = 0
        self._random = random
        self._next = 1
        self._append: RecordAppend | None = None

    def data_of(self, number: int) -> bytes:
        """Return the payload of a record number."""
        return f'{self.robot} {number} '.encode() * (1 + 97 * number % 60)

    def next(self) -> RecordAppend:
        """Return the pending append, which stays the same until it is acknowledged."""
        if self._append is None:
            numbers = range(self._next, self._next + self._random.choice((1, 1, 2, 7)))
            records = tuple([NewRecord(self.data_of(number), NOTES) for number in numbers])
            self._append = RecordAppend(records, 'p', self._next)
        return self._append

    def done(self, append: RecordAppend, result: Appended) -> None:
        """Handle an acknowledgement."""
        if append is not self._append:
            return
        for place in range(len(append.records)):
            self.places[append.number + place] = result.offset + place
        self._next += len(append.records)
        self._append = None
        self.repeat_ns = 0


class StreamStorm:
    """The run of one seed."""

    def __init__(self, seed: int) -> None:
        self._random = random = Random(f'{seed}/streams')
        robots = tuple(f'r{number + 1}' for number in range(random.randint(3, 5)))
        self._copies = random.randint(2, 3)
        configs = [
            RuntimeConfig(
                swarm='storm',
                robot=robot,
                robots=robots,
                policies=(),
                name_probe_ns=random.choice((0, SECOND // 4)),
                bytes_per_second=random.choice((0, 0, 200_000)),
            ).having(EventLogSettings(copies=True))
            for robot in robots
        ]
        self._logs = RobotLogs(seed, configs, {STREAM: self._copies}, SETTINGS, random)
        self.world = self._logs.world
        self._producers = [Producer(robot, random) for robot in robots]
        self._members = list(robots)
        self._troubles = [
            kind(self.world, Random(f'{seed}/{kind.__name__}'))
            for kind in TROUBLES
            if random.random() < 0.6
        ]
        self._losses = 0
        self._writes = True
        self.world.at(0, self._beat)

    def _beat(self) -> None:
        world = self.world
        for producer in self._producers:
            if self._writes and world.now_ns >= producer.repeat_ns:
                producer.repeat_ns = world.now_ns + REPEAT_NS
                append = producer.next()
                done = partial(producer.done, append)
                self._logs.append(producer.robot, STREAM, append, self._copies, done)
        world.at(world.now_ns + BEAT_NS, self._beat)

    # -- the run ----------------------------------------------------------------------------------

    def run(self) -> Report:
        """
        Run to the end.

        :raises InvariantBroken: an invariant is violated.
        """
        random, world = self._random, self.world
        self._settle('at the beginning')
        for _ in range(2):
            self._trouble()
            self._lose_disks()
            self._settle('after disks were lost')
            self._write_on()
        if len(self._members) > max(3, self._copies):
            self._remove(random.choice(self._members))
            self._settle('after a robot was removed')
        for robot in random.sample(self._members, self._copies - 1):
            world.crash(robot)
        world.run(world.now_ns + 10 * SECOND)
        self._check()
        return Report(
            robots=len(world.robots),
            copies=self._copies,
            records=sum(len(producer.places) for producer in self._producers),
            boots=sum(world.boots(robot) for robot in world.robots),
            losses=self._losses,
        )

    def _trouble(self) -> None:
        random, world = self._random, self.world
        until_ns = world.now_ns + TROUBLED_NS
        for trouble in self._troubles:
            trouble.healed = False
        while world.now_ns < until_ns:
            if self._troubles and random.random() < 0.5:
                random.choice(self._troubles).strike()
            self._trouble_disk(random.choice(self._members))
            world.run(world.now_ns + random.randint(0, SECOND))
        for trouble in self._troubles:
            trouble.heal()
        world.network.heal()
        for shelf in self._logs.shelves.values():
            for folder in shelf.folders.values():
                folder.crash_at, folder.room = 0, 1 << 40
        self._restart()

    def _trouble_disk(self, robot: str) -> None:
        """Inject a power failure during a write, or a temporarily full disk."""
        random = self._random
        folders = list(self._logs.shelves[robot].folders.values())
        if not folders:
            return
        folder = random.choice(folders)
        if random.random() < 0.7:
            folder.crash_at = folder.steps + random.randint(1, 12)
            self.world.at(self.world.now_ns + random.randint(0, 2 * SECOND), self._restart)
        else:
            folder.room = sum(map(len, folder.files.values())) + random.randint(0, 3_000)

            def make_room() -> None:
                folder.room = 1 << 40

            self.world.at(self.world.now_ns + SECOND, make_room)

    def _restart(self) -> None:
        for robot in self._members:
            if not self.world.up(robot):
                self.world.start(robot)

    def _lose_disks(self) -> None:
        """Wipe the directories of as many robots as may fail concurrently."""
        for robot in self._random.sample(self._members, self._copies - 1):
            self.world.crash(robot)
            self._logs.shelves[robot].folders.clear()
            self._losses += 1
        self.world.run(self.world.now_ns + self._random.randint(0, 4 * SECOND))
        self._restart()

    def _remove(self, robot: str) -> None:
        """Remove a robot permanently, so that the others take over its copies."""
        self._members.remove(robot)
        self._producers = [each for each in self._producers if each.robot != robot] + [
            each for each in self._producers if each.robot == robot
        ]
        self.world.crash(robot)
        members = tuple(self._members)
        until_ns = self.world.now_ns + CALM_NS_MAX
        while any(self._membership(each) != set(members) for each in members):
            if self.world.now_ns >= until_ns:
                raise InvariantBroken('streams', f'{robot} could not be removed')
            for each in members:
                self.world.put(each, VoterChangeRequest(1, members, (), SECOND))
            self.world.run(self.world.now_ns + 2 * SECOND)

    def _membership(self, robot: str) -> set[str]:
        runtime = self.world.runtime(robot)
        return set() if runtime is None else set(Probe(runtime).membership.robots)

    # -- invariants --------------------------------------------------------------------------------

    def _settle(self, when: str) -> None:
        """Wait for replication to finish, then check the records."""
        world = self.world
        world.run(world.now_ns + SECOND)
        self._writes = False
        until_ns = world.now_ns + CALM_NS_MAX
        while missing := self._missing():
            if world.now_ns >= until_ns:
                raise InvariantBroken('streams', f'{when}: {missing}')
            self._restart()
            world.run(world.now_ns + SECOND // 4)
        self._writes = True
        self._check()

    def _write_on(self) -> None:
        """Run until every robot has had another record acknowledged."""
        world = self.world
        until_ns = world.now_ns + CALM_NS_MAX
        before = [(each, len(each.places)) for each in self._producers]
        while stuck := [each.robot for each, count in before if len(each.places) == count]:
            if world.now_ns >= until_ns:
                raise InvariantBroken('streams', f'{", ".join(stuck)} cannot write any more')
            world.run(world.now_ns + BEAT_NS)

    def _missing(self) -> str:
        """Return a description of incomplete replication, or '' if it is complete."""
        for producer in self._producers:
            robot = producer.robot
            there = [each for each in self._members if self.world.up(each)]
            if robot in there and not self._logs.logs[robot].copies.is_open(STREAM):
                return f'{robot} may not write yet'
            ends = {each: self._end(each, robot) for each in there}
            for holder in holders(robot, STREAM, self._copies, self._members):
                if ends.get(holder) != max(ends.values()):
                    return f'{holder} has not all of {robot}: {ends}'
        return ''

    def _stream(self, robot: str, writer: str) -> Stream | None:
        log = self._logs.logs[robot]
        return log.book.opened(Key(writer, STREAM), EPOCH_NS + self.world.now_ns, make=False)

    def _end(self, robot: str, writer: str) -> int:
        stream = self._stream(robot, writer)
        return 0 if stream is None else stream.end

    def _check(self) -> None:
        """Check the robots' streams against the acknowledged records."""
        for producer in self._producers:
            found: dict[int, int] = {}
            for robot in self.world.robots:
                if self.world.up(robot):
                    found |= self._read(robot, producer)
            for number, offset in producer.places.items():
                if found.get(number) != offset:
                    text = f'record {number} of {producer.robot} was at {offset}'
                    raise InvariantBroken('streams', f'{text}, and is at {found.get(number)}')

    def _read(self, robot: str, producer: Producer) -> dict[int, int]:
        """Return the offsets of a producer's records on a robot, by record number."""
        stream = self._stream(robot, producer.robot)
        found: dict[int, int] = {}
        # An empty stream may skip offsets, so use the record numbers to detect missing first
        # records.
        offset, last = 0 if stream is None else stream.start, 0
        where = f'{robot} has the stream of {producer.robot}'
        while stream is not None and offset < stream.end:
            page = stream.read(offset)
            for record in page.records:
                number = int(record.data.split()[1])
                if record.data != producer.data_of(number):
                    raise InvariantBroken('streams', f'{where} with other data in {number}')
                if number != last + 1:
                    text = f'{where} with record {number} behind {last}, at {record.offset}'
                    raise InvariantBroken('streams', text)
                found[number] = record.offset
                last = number
            if any(each.reason is not Reason.DAMAGED for each in page.missing):
                raise InvariantBroken('streams', f'{where} with {page.missing}')
            offset = page.next
        return found


def run_seed(seed: int, tell: Callable[[Report], object] = lambda report: None) -> Report:
    """
    Run a seed.

    :raises InvariantBroken: an invariant is violated.
    """
    try:
        report = StreamStorm(seed).run()
    except InvariantBroken as broken:
        raise InvariantBroken(broken.rule, f'seed {seed}: {broken}') from None
    tell(report)
    return report
