"""
Robots controlled by a scenario, which triggers every tick, delivery and disk write.

Each robot is a real Raft with its own disk; messages stay in flight until the scenario delivers
them. Election timeouts are fixed, so the scenario determines which robot campaigns.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
import json
from random import Random

from scenario_messages import is_kind

from swarm_consensus.core.log.raft.config import RaftConfig
from swarm_consensus.core.log.raft.effects import Effects, Persist, Send
from swarm_consensus.core.log.raft.entry import Entry, EntryKind, HardState, Restored, Snapshot
from swarm_consensus.core.log.raft.messages import Message, VoteRequest
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.raft.status import Role

DELIVERIES_MAX = 20_000


class FixedTimeout(Random):
    """Random generator that fixes the election timeout at `offset` within its range."""

    offset = 0

    def randrange(self, start: int, stop: int | None = None, step: int = 1) -> int:
        """Return `offset`, or the largest number of the range."""
        return min(self.offset, start - 1)


@dataclass
class Store:
    """A log built from persisted writes: the disk, or the robot's in-memory view."""

    hard_state: HardState = HardState()
    snapshot: Snapshot | None = None
    entries: list[Entry] = field(default_factory=list)

    @property
    def base(self) -> int:
        """Index before the first entry."""
        return 0 if self.snapshot is None else self.snapshot.mark.index

    def write(self, persist: Persist) -> None:
        """Apply a write, in the order that effects.py specifies."""
        if persist.hard_state is not None:
            self.hard_state = persist.hard_state
        if persist.snapshot is not None:
            self._put_snapshot(persist.snapshot)
        if persist.entries:
            first = persist.entries[0].index
            assert self.base < first <= self.base + len(self.entries) + 1, 'a gap is written'
            del self.entries[first - 1 - self.base :]
            self.entries.extend(persist.entries)

    def _put_snapshot(self, snapshot: Snapshot) -> None:
        mark = snapshot.mark
        assert mark.index >= self.base, 'the stored snapshot is newer'
        place = mark.index - self.base
        kept = (
            0 < place <= len(self.entries) and self.entries[place - 1].term == mark.term
        ) or mark.index == self.base
        self.entries = self.entries[place:] if kept else []
        self.snapshot = snapshot

    @property
    def terms(self) -> str:
        """The log's terms in the papers' notation, `1,1,2`; a snapshot appears as its index."""
        text = ','.join(str(entry.term) for entry in self.entries)
        if self.snapshot is None:
            return text or '-'
        return f'[..{self.base}]{text}'


class StateMachine:
    """The applied commands in order, each with its index."""

    def __init__(self, snapshot: Snapshot | None) -> None:
        self.commands: list[tuple[int, str]] = []
        self.index = 0
        if snapshot is not None:
            self.install(snapshot)

    def apply(self, entry: Entry) -> None:
        """Apply the next entry."""
        assert entry.index == self.index + 1, f'{entry} is applied after place {self.index}'
        self.index = entry.index
        if entry.kind is EntryKind.COMMAND:
            self.commands.append((entry.index, entry.data.decode()))

    def install(self, snapshot: Snapshot) -> None:
        """Replace the state with that of a snapshot."""
        self.commands = [(index, text) for index, text in json.loads(snapshot.data)['commands']]
        self.index = snapshot.mark.index

    def snapshot(self, index: int, size: int) -> bytes:
        """Return the state at an applied index, padded to `size` bytes."""
        commands = [command for command in self.commands if command[0] <= index]
        data = json.dumps({'commands': commands}).encode()
        return data.ljust(size)


class Robot:
    """One robot: its Raft (None while stopped), its disk and its pending writes."""

    def __init__(self, config: RaftConfig, timeout: int) -> None:
        self.config = config
        self.name = config.robot
        self.timeout = timeout
        self.disk = Store()
        self.view = Store()
        self.raft: Raft | None = None
        self.state = StateMachine(None)
        self.disk_held = False
        self.waiting: deque[Effects] = deque()
        self.boots = 0
        self.seen = (Role.FOLLOWER, 0)

    def start(self) -> None:
        """Start Raft from the state on disk."""
        self.boots += 1
        random = FixedTimeout(f'{self.name}{self.boots}')
        random.offset = self.timeout - self.config.election_ticks
        disk = self.disk
        restored = Restored(disk.hard_state, tuple(disk.entries), disk.snapshot)
        self.raft = Raft(self.config, restored, random)
        self.view = replace(disk, entries=list(disk.entries))
        self.state = StateMachine(disk.snapshot)
        self.seen = (self.raft.role, self.raft.term)


@dataclass(eq=False)
class Flight:
    """A message in flight to one receiver; all copies of a message have the same `send`."""

    send: int
    sender: str
    to: str
    message: Message


@dataclass(frozen=True)
class Filter:
    """Message filter; an empty field matches everything."""

    kinds: tuple[str, ...] = ()
    senders: tuple[str, ...] = ()
    receivers: tuple[str, ...] = ()

    def __call__(self, flight: Flight) -> bool:
        return (
            (not self.kinds or any(is_kind(flight.message, kind) for kind in self.kinds))
            and (not self.senders or flight.sender in self.senders)
            and (not self.receivers or flight.to in self.receivers)
        )


class Swarm:
    """
    The robots and the messages in flight between them.

    :param tell: function that formats (sender, receiver, message) as text.

    :ivar said: output lines for role changes and results.
    :ivar ends: outcome of each request, by its ID.
    :ivar lost: filters for messages that are dropped when sent.
    :ivar held: filters for messages that stay in flight during delivery.
    :ivar watched: filters for messages that are printed on delivery.
    :ivar campaigns: how often each robot asked for votes or pre-votes.
    """

    def __init__(self, tell: Callable[[str, str, Message], str]) -> None:
        self.robots: dict[str, Robot] = {}
        self.air: list[Flight] = []
        self.said: list[str] = []
        self.ends: dict[str, str] = {}
        self.lost: list[Callable[[Flight], bool]] = []
        self.held: list[Filter] = []
        self.watched: list[Filter] = []
        self.campaigns: dict[str, int] = {}
        self._tell = tell
        self._sends = 0
        self._leaders: dict[int, str] = {}
        self._committed: dict[int, Entry] = {}

    def raft(self, name: str) -> Raft:
        """Return the Raft of a running robot."""
        raft = self.robots[name].raft
        assert raft is not None, f'{name} is stopped'
        return raft

    @property
    def running(self) -> list[Robot]:
        """The robots that are not stopped."""
        return [robot for robot in self.robots.values() if robot.raft is not None]

    # -- inputs -------------------------------------------------------------------------------

    def do(self, name: str, act: Callable[[Raft], None]) -> None:
        """Call a robot's Raft and execute the resulting effects."""
        act(self.raft(name))
        self.carry_out(name)

    def tick(self, names: Iterable[str], count: int = 1) -> None:
        """Advance time on the given robots."""
        chosen = list(names)
        for _ in range(count):
            for name in chosen:
                self.do(name, Raft.tick)

    def deliver(self, wanted: Filter, count: int = DELIVERIES_MAX, new: bool = True) -> int:
        """
        Deliver messages in the order they were sent, except for held ones.

        :param count: maximum number of messages to deliver.
        :param new: also deliver the messages sent during this call.
        :returns: the number of delivered messages.
        """
        last = self._sends
        done = 0
        while done < count:
            flight = next((f for f in self._deliverable(wanted) if new or f.send <= last), None)
            if flight is None:
                return done
            self.air.remove(flight)
            self._arrive(flight)
            done += 1
        assert count < DELIVERIES_MAX, 'the robots never stop talking'
        return done

    def _deliverable(self, wanted: Filter) -> Iterator[Flight]:
        return (f for f in self.air if wanted(f) and not any(held(f) for held in self.held))

    def _arrive(self, flight: Flight) -> None:
        if any(watched(flight) for watched in self.watched):
            self.said.append(self._tell(flight.sender, flight.to, flight.message))
        if self.robots[flight.to].raft is not None:
            self.do(flight.to, lambda raft: raft.receive(flight.message))

    def stop(self, name: str) -> None:
        """Stop a robot immediately, discarding its pending writes."""
        robot = self.robots[name]
        robot.raft = None
        robot.waiting.clear()
        robot.disk_held = False

    # -- effects -----------------------------------------------------------------------------------

    def carry_out(self, name: str) -> None:
        """Execute the effects of a robot's Raft, except those waiting for a held disk."""
        robot = self.robots[name]
        raft = self.raft(name)
        while (effects := raft.take_effects()) is not None:
            self._send(robot, effects.send_now)
            if effects.persist is not None:
                robot.view.write(effects.persist)
            self._tell_role(robot)
            robot.waiting.append(effects)
            if not robot.disk_held:
                self.write(name)
            else:
                self._finish_free(robot)
        self._tell_role(robot)

    def write(self, name: str, count: int = DELIVERIES_MAX) -> None:
        """Complete the first `count` pending writes of a robot."""
        robot = self.robots[name]
        while robot.waiting and count:
            self._finish(robot, robot.waiting.popleft())
            count -= 1
            self._finish_free(robot)
        self.carry_out(name)

    def _finish_free(self, robot: Robot) -> None:
        """Finish the leading batches that need no disk write."""
        while robot.waiting and robot.waiting[0].persist is None:
            self._finish(robot, robot.waiting.popleft())

    def _finish(self, robot: Robot, effects: Effects) -> None:
        raft = self.raft(robot.name)
        persist = effects.persist
        if persist is not None:
            robot.disk.write(persist)
            if persist.last_index_and_term is not None:
                raft.on_persisted(*persist.last_index_and_term)
        self._send(robot, effects.send_after)
        if effects.install is not None:
            robot.state.install(effects.install)
            self.said.append(f'{robot.name} installs a snapshot of {effects.install.mark.index}')
        for entry in effects.committed:
            known = self._committed.setdefault(entry.index, entry)
            assert known == entry, f'state machine safety: {robot.name} applies {entry} for {known}'
            robot.state.apply(entry)
        self._tell_ends(robot, effects)

    def _send(self, robot: Robot, sends: Iterable[Send]) -> None:
        for send in sends:
            self._sends += 1
            if isinstance(send.message, VoteRequest):
                self.campaigns[robot.name] = self.campaigns.get(robot.name, 0) + 1
            for to in send.to or [name for name in self.robots if name != robot.name]:
                flight = Flight(self._sends, robot.name, to, send.message)
                if to in self.robots and not any(lost(flight) for lost in self.lost):
                    self.air.append(flight)

    # -- output ------------------------------------------------------------------------------------

    def _tell_role(self, robot: Robot) -> None:
        raft = self.raft(robot.name)
        before, now = robot.seen, (raft.role, raft.term)
        robot.seen = now
        if now == before:
            return
        role, term = now
        if role is Role.LEADER:
            # A robot that is a quorum by itself does not announce a term until it is durable.
            durable = robot.disk.hard_state.term == term
            other = self._leaders.setdefault(term, robot.name) if durable else robot.name
            assert other == robot.name, f'election safety: {other}, {robot.name} lead term {term}'
            self.said.append(f'{robot.name} leads term {term}')
        elif role is Role.PRE_CANDIDATE:
            self.said.append(f'{robot.name} asks for pre-votes in term {term}')
        elif role is Role.CANDIDATE:
            self.said.append(f'{robot.name} is candidate in term {term}')
        elif before[0] is Role.LEADER:
            self.said.append(f'{robot.name} steps down in term {term}')
        elif before[0] is not Role.FOLLOWER:
            self.said.append(f'{robot.name} follows in term {term}')

    def _tell_ends(self, robot: Robot, effects: Effects) -> None:
        name = robot.name
        for read in effects.reads:
            text = read.reason.name.lower() if read.reason else f'reads at {read.index}'
            self._tell_end(name, read.request_id, text)
        for proposal in effects.proposals:
            text = proposal.outcome.value
            if proposal.reason:
                text += f' {proposal.reason.name.lower()}'
            if proposal.index:
                text += f' {proposal.index}@{proposal.term}'
            self._tell_end(name, proposal.request_id, text)
        for transfer in effects.transfers:
            what = 'transfer' if transfer.asked else 'handover'
            self._tell_end(name, f'{what}-to-{transfer.target}', transfer.end.value)
        for change in effects.changes:
            reason = f' ({change.reason})' if change.reason else ''
            self._tell_end(name, change.request_id, change.end.name.lower() + reason)

    def _tell_end(self, name: str, request: str, text: str) -> None:
        self.ends[request] = text
        self.said.append(f'{name}: {request}: {text}')
