"""One robot's place in the queue for the chargers, and the charger that it holds."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from enum import Enum, auto
from typing import NamedTuple

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.features.fleet.charging.protocol.board import (
    FAULTS,
    HOLDERS,
    RENEW_NS,
    ROBOTS,
    ChargeEntry,
    ChargerBoard,
)

REASON_CHARACTERS_MAX = 200
# A holder counts as silent after no less than this.
SILENT_NS_MIN = 6 * RENEW_NS
# A faulty charger is avoided for this many times `charge_timeout`.
AVOID_TIMEOUTS = 2


class QueueStage(Enum):
    """Where a robot is in the queue."""

    # It does not queue, or is so far back that the others need not know.
    OUTSIDE = auto()
    QUEUED = auto()
    # The holder of a charger makes room for it once it is near.
    CALLED = auto()
    # A charger is free for it, and it claims that once it has no task.
    CLAIMING = auto()
    HOLDING = auto()


@value
class QueueRequest:
    """
    What a robot wants of the queue now.

    :param entry: its state; `wants` is empty if it does not queue.
    :param may_start: whether it has no task and can drive.
    :param blocks: the charger that it stands at, or ''; None if its position is unknown.
    :param docked: the charger in which it may be docked, or ''.
    """

    entry: ChargeEntry
    may_start: bool
    blocks: str | None
    docked: str


class _Report(NamedTuple):
    """A fault that is not stored yet, and the log index of the key that it replaces."""

    text: str
    replaces: int


class ChargerQueue:
    """
    Claims and releases chargers. Call `update` with each new view of the board.

    :param timeout_ns: the setting `charge_timeout`.
    :ivar charger: the charger of the stages from CALLED on; otherwise ''.
    """

    def __init__(self, board: ChargerBoard, timeout_ns: int) -> None:
        self.board = board
        self.stage = QueueStage.OUTSIDE
        self.charger = ''
        self._timeout_ns = timeout_ns
        # The log index of each charger's last claim; one that was given up is never used again.
        self._claims: dict[str, int] = {}
        # Until when this robot avoids each charger at which it has failed.
        self._avoided_ns: dict[str, int] = {}
        self._reports: dict[str, _Report] = {}

    @property
    def has_turn(self) -> bool:
        """Whether a charger is free for the robot, or about to be."""
        return self.stage in (QueueStage.CALLED, QueueStage.CLAIMING)

    @property
    def claim(self) -> int:
        """The log index of the claim that the robot uses; 0 if it is not HOLDING."""
        return self._claims[self.charger] if self.stage is QueueStage.HOLDING else 0

    @property
    def held(self) -> list[str]:
        """The chargers whose keys name this robot, including those that it is leaving."""
        return [name for name, robot in self.board.holders.items() if robot == self.board.robot]

    @property
    def lost(self) -> dict[str, str]:
        """The chargers whose holders have long been silent, with the holders."""
        limit_ns = max(self._timeout_ns, SILENT_NS_MIN)
        return {
            name: robot
            for name, robot in self.board.holders.items()
            if self.board.age_ns(HOLDERS + name, ROBOTS + robot) > limit_ns
        }

    def usable(self, now_ns: int, reachable: Sequence[str], *, urgent: bool) -> list[str]:
        """Return the chargers that are worth a drive, in the given order."""
        board = self.board
        lost = self.lost
        names = [
            x for x in reachable if x not in lost and now_ns >= self._avoided_ns.get(x, now_ns)
        ]
        avoid_ns = AVOID_TIMEOUTS * self._timeout_ns
        sound = [x for x in names if x not in board.faults or board.age_ns(FAULTS + x) >= avoid_ns]
        # The fault may have been the other robot's, so an urgent robot tries that charger too.
        return sound or (names if urgent else [])

    def waiting(self, room_level: float) -> list[ChargeEntry]:
        """Return the entries of the robots for which this one would have to make room."""
        others = self.board.others().values()
        return [x for x in others if self.charger in x.wants and x.gets_room(room_level)]

    def others_work(self) -> bool:
        """Return whether another robot neither holds a charger nor must wait for one."""
        holders = {self.board.robot, *self.board.holders.values()}
        return any(not x.urgent for robot, x in self.board.entries.items() if robot not in holders)

    def give_up(self) -> None:
        """Stop using the charger. Its key is deleted once the robot has left."""
        self._enter(QueueStage.OUTSIDE)

    def avoid(self, now_ns: int, charger: str) -> None:
        """Avoid a charger that this robot did not reach."""
        self._avoided_ns[charger] = now_ns + self._timeout_ns

    def report_fault(self, now_ns: int, charger: str, reason: str) -> None:
        """Avoid a charger that did not charge this robot, and tell the others."""
        self._avoided_ns[charger] = now_ns + AVOID_TIMEOUTS * self._timeout_ns
        text = f'{self.board.robot}: {reason[:REASON_CHARACTERS_MAX]}'
        self._reports[charger] = _Report(text, self.board.index(FAULTS + charger))

    def clear_fault(self) -> None:
        """Record that the held charger works."""
        if self.charger in self.board.faults:
            self.board.change(FAULTS + self.charger, None)

    def update(self, request: QueueRequest, room_level: float) -> None:
        """Act on a new view of the board; holders make room for robots below `room_level`."""
        board = self.board
        self._store_reports()
        turns = board.turns(room_level)
        if self.stage is QueueStage.HOLDING:
            makes_room = any(
                name == self.charger and board.entries[robot].near
                for robot, name in turns.held.items()
            )
            if makes_room or board.index(HOLDERS + self.charger) != self.claim:
                self.give_up()
        held = self.held
        entry = request.entry
        if self.stage is not QueueStage.HOLDING:
            # The request does not know yet of a charge that begins now.
            entry = replace(entry, yields=False)
        for name in held:
            self._use_or_release(name, request)
        if self.stage is not QueueStage.HOLDING:
            wants = () if held else entry.wants
            self._take_turn(wants, turns.free.get(board.robot), turns.held.get(board.robot))
            # Only the head of the queue renews its entries, so writes do not grow with the fleet.
            if self.stage is QueueStage.QUEUED and board.is_far_back(entry):
                self._enter(QueueStage.OUTSIDE)
            if self.stage is QueueStage.CLAIMING and request.may_start:
                board.change(HOLDERS + self.charger, board.robot)
            entry = replace(entry, yields=bool(held))
        if self.stage in (QueueStage.OUTSIDE, QueueStage.HOLDING):
            entry = replace(entry, wants=())
        board.publish(entry)

    def _store_reports(self) -> None:
        for name, report in list(self._reports.items()):
            if self.board.index(FAULTS + name) == report.replaces:
                self.board.change(FAULTS + name, report.text)
            else:
                del self._reports[name]

    def _use_or_release(self, name: str, request: QueueRequest) -> None:
        """Decide about a charger whose key names this robot."""
        is_holding = self.stage is QueueStage.HOLDING
        if is_holding and name == self.charger:
            return
        index = self.board.index(HOLDERS + name)
        is_new = index != self._claims.get(name)
        if is_new and not is_holding and (request.may_start or request.docked == name):
            self._claims[name] = index
            self._enter(QueueStage.HOLDING, name)
        # The next robot must learn of a fault before it can claim the charger.
        elif request.blocks not in (None, name) and not request.docked and not self._reports:
            self._claims[name] = index
            self.board.change(HOLDERS + name, None)

    def _take_turn(self, wants: Collection[str], free: str | None, held: str | None) -> None:
        if free is not None and free in wants:
            self._enter(QueueStage.CLAIMING, free)
        elif held is not None and held in wants:
            self._enter(QueueStage.CALLED, held)
        else:
            self._enter(QueueStage.QUEUED if wants else QueueStage.OUTSIDE)

    def _enter(self, stage: QueueStage, charger: str = '') -> None:
        self.stage = stage
        self.charger = charger
