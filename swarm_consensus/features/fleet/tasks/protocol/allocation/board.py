"""
One robot's view of all bids, including its own, and the resulting winners.

The higher bid wins, and ties go to the robot with the smaller name. This is a total order, so
robots that know the same bids agree on the winners. A task that needs k robots goes to the k best
bids.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
import hashlib

import numpy as np

from swarm_consensus.features.fleet.tasks.protocol.allocation.field import (
    Flags,
    Floats,
    Indexes,
    OpenTasks,
    Origins,
    carried_over,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.messages import (
    HASH_BYTES,
    BidStatement,
    KnownRow,
)

EVERY_TASK = slice(None)


class Board:
    """
    The newest statement of every robot.

    :param robot: name of the robot that owns the board.
    :ivar absent: robots whose bids are ignored.
    """

    def __init__(self, robot: str) -> None:
        self._robot = robot
        self._statements: dict[str, BidStatement] = {}
        # The bids of the robots that are not absent, by task and then by robot.
        self._bids: dict[str, dict[str, float]] = {}
        self.absent: frozenset[str] = frozenset()
        # The cached result of `hash`; empty after a change.
        self._hash = b''
        self._field = OpenTasks(())
        # For each task in the field, the bid to beat and whether this robot wins a tie with it.
        self._to_beat: Floats = np.zeros(0)
        self._wins_tie: Flags = np.zeros(0, bool)
        # Tasks whose bid to beat must be recomputed on next use.
        self._outdated: set[str] = set()

    @property
    def statements(self) -> Collection[BidStatement]:
        """Return the newest statement of each robot."""
        return self._statements.values()

    def statement(self, robot: str) -> BidStatement | None:
        """Return a robot's newest statement, or None if there is none."""
        return self._statements.get(robot)

    def present(self, statement: BidStatement) -> bool:
        """Return whether a statement counts because its robot is not absent."""
        return statement.robot not in self.absent

    def put(self, statement: BidStatement) -> bool:
        """Store a statement; return whether it is new."""
        before = self._statements.get(statement.robot)
        if before is not None and not self._is_newer(statement, before):
            return False
        self._statements[statement.robot] = statement
        self._hash = b''
        if statement.robot not in self.absent:
            self._replace(statement.robot, () if before is None else before.bids, statement.bids)
        return True

    @staticmethod
    def _is_newer(statement: BidStatement, before: BidStatement) -> bool:
        if statement.incarnation == before.incarnation:
            return statement.version > before.version
        return statement.incarnation > before.incarnation

    def set_absent(self, robots: frozenset[str]) -> None:
        """Ignore the bids of exactly these robots."""
        for robot in sorted(robots ^ self.absent):
            statement = self._statements.get(robot)
            if statement is None:
                continue
            if robot in robots:
                self._replace(robot, before=statement.bids, after=())
            else:
                self._replace(robot, before=(), after=statement.bids)
        self.absent = robots

    def _replace(
        self, robot: str, before: Iterable[tuple[str, float]], after: Iterable[tuple[str, float]]
    ) -> None:
        old = dict(before)
        new = dict(after)
        for task, bid in old.items():
            if new.get(task) != bid:
                bids = self._bids[task]
                del bids[robot]
                if not bids:
                    del self._bids[task]
                self._mark_outdated(robot, task)
        for task, bid in new.items():
            if old.get(task) != bid:
                self._bids.setdefault(task, {})[robot] = bid
                self._mark_outdated(robot, task)

    def _mark_outdated(self, robot: str, task: str) -> None:
        if robot != self._robot and task in self._field.places:
            self._outdated.add(task)

    # -- winners -----------------------------------------------------------------------------------

    def set_field(self, field: OpenTasks, origins: Origins) -> None:
        """Set the open tasks to the result of `OpenTasks.changed` on the previous ones."""
        self._field = field
        self._to_beat = carried_over(self._to_beat, origins, 0.0)
        self._wins_tie = carried_over(self._wins_tie, origins, True)
        added = [field.names[place] for place in np.flatnonzero(origins < 0).tolist()]
        self._outdated.update(self._bids.keys() & added)

    def _update_bids_to_beat(self) -> None:
        for name in self._outdated:
            place = self._field.places.get(name)
            if place is not None:
                self._update_bid_to_beat(place)
        self._outdated.clear()

    def _update_bid_to_beat(self, place: int) -> None:
        task = self._field.tasks[place]
        others = [
            (-bid, robot)
            for robot, bid in self._bids.get(task.task, {}).items()
            if robot != self._robot
        ]
        if len(others) < task.robots:
            self._to_beat[place] = 0.0
            self._wins_tie[place] = True
            return
        # This robot must displace the last of the winners.
        negated_bid, robot = min(others) if task.robots == 1 else sorted(others)[task.robots - 1]
        self._to_beat[place] = -negated_bid
        self._wins_tie[place] = self._robot < robot

    def beats(self, bids: Floats, places: Indexes | slice = EVERY_TASK) -> Flags:
        """Return, for each task at `places`, whether this robot's bid would win."""
        if self._outdated:
            self._update_bids_to_beat()
        to_beat = self._to_beat[places]
        result: Flags = (bids > to_beat) | ((bids == to_beat) & self._wins_tie[places])
        return result

    def holds(self, name: str, bid: float) -> bool:
        """Return whether this robot's bid for an open task is among the winners."""
        if self._outdated:
            self._update_bids_to_beat()
        place = self._field.places[name]
        to_beat = self._to_beat[place]
        return bool(bid > to_beat or (bid == to_beat and self._wins_tie[place]))

    def winners(self, task: str) -> tuple[str, ...]:
        """Return a task's winners by the known bids, best first; () if there are none."""
        place = self._field.places.get(task)
        if place is None:
            return ()
        bids = self._bids.get(task, {})
        best = sorted(bids, key=lambda robot: (-bids[robot], robot))
        return tuple(best[: self._field.tasks[place].robots])

    # -- synchronization ---------------------------------------------------------------------------

    def known(self) -> tuple[KnownRow, ...]:
        """Return the version of each robot's newest statement, sorted by robot."""
        return tuple(
            [(name, x.incarnation, x.version) for name, x in sorted(self._statements.items())]
        )

    def hash(self) -> bytes:
        """Return a hash of `known`."""
        if not self._hash:
            lines = [f'{name}\0{number}\0{version}\n' for name, number, version in self.known()]
            text = ''.join(lines).encode('utf-8', 'surrogatepass')
            self._hash = hashlib.blake2b(text, digest_size=HASH_BYTES).digest()
        return self._hash

    def newer_than(self, rows: Iterable[KnownRow]) -> list[BidStatement]:
        """Return the statements that a peer with the versions in `rows` lacks."""
        known = {name: (incarnation, version) for name, incarnation, version in rows}
        return [
            statement
            for name, statement in sorted(self._statements.items())
            if _number(statement) > known.get(name, (0, 0))
        ]

    def lacks(self, rows: Iterable[KnownRow]) -> bool:
        """Return whether `rows` lists a statement that is missing locally."""
        for name, incarnation, version in rows:
            statement = self._statements.get(name)
            if statement is None or _number(statement) < (incarnation, version):
                return True
        return False


def _number(statement: BidStatement) -> tuple[int, int]:
    return statement.incarnation, statement.version
