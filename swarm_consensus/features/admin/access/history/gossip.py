"""
Spreads committed changes of keys to robots that the log does not reach.

These are guests, robots that were away, and the followers of a revoked leader. A robot asks each
live robot until it confirms the newest change, so a swarm in which all agree sends nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.features.admin.access.history.changes import CHANGES
from swarm_consensus.features.admin.access.history.key_history import KeyHistory
from swarm_consensus.features.admin.access.history.messages import (
    ASKED_MAX,
    KeyNews,
    KeyringChange,
    KeyringStatus,
)

# A robot is asked every ASK_NS at first. After EAGER_NS it is probably out of range, or of a
# release that never answers, and is asked every SELDOM_NS.
ASK_NS, EAGER_NS, SELDOM_NS = 100 * MILLISECOND, 3 * SECOND, 5 * SECOND
# Anybody can send changes under an unknown name, so they are verified at most this often.
UNPROVEN_NS = SECOND // 2
# Stations are answered at most this often.
STATION_NS = SECOND // 2
# Size of the changes in one message, which must fit a single frame: a robot cannot reassemble the
# pieces of a sender whose key it does not know yet.
PAGE_BYTES = 600
# Number of changes that one round sends, and that a receiver collects.
ROUND_CHANGES = 128


class KeyGossip:
    """One robot's side of the exchange."""

    def __init__(self, robot: str, history: KeyHistory) -> None:
        self._robot = robot
        self._history = history
        # Incarnation, count and head from each robot's newest message.
        self._told: dict[str, tuple[int, int, bytes]] = {}
        # When each unconfirmed boot of a robot was first and last asked.
        self._asked: dict[tuple[str, int], tuple[int, int]] = {}
        self._announced = history.count
        self._answer = False
        # The lowest count of the stations that wait for an answer, and the time of the last answer.
        self._station_count: int | None = None
        self._station_ns = -STATION_NS
        self._quiet_until_ns = 0
        # Changes that could not be accepted yet, by number: from robots, and from unknown senders.
        self._offered: dict[int, KeyringChange] = {}
        self._unproven: dict[int, KeyringChange] = {}
        self._checked_ns = -UNPROVEN_NS

    @property
    def due_ns(self) -> int | None:
        """Return when `news` has something to send, or None if only an input can cause that."""
        due_ns = 0 if self._answer else min(map(self._ask_ns, self._asked), default=None)
        return None if due_ns is None else max(due_ns, self._quiet_until_ns)

    def status(self, robot: str, incarnation: int) -> KeyringStatus:
        """Return what one boot of a robot has said."""
        boot, count, head = self._told.get(robot, (-1, 0, b''))
        if boot != incarnation:
            return KeyringStatus(robot)
        history = self._history
        return KeyringStatus(
            robot, count, count <= history.count and not history.contains(count, head)
        )

    def may_be_held(self, number: int, head: bytes) -> bool:
        """Return whether another robot has reported this change, or a later one."""
        told = self._told.values()
        return any(count > number or last == head for _, count, last in told)

    def receive(self, sender: str, incarnation: int, news: KeyNews) -> None:
        """Process the message of a robot with a valid key."""
        told = self._told.get(sender)
        # Frames may overtake each other, and a history only grows.
        if told is None or (incarnation, news.count) >= told[:2]:
            self._told[sender] = (incarnation, news.count, news.head)
        self._history.extend(self._collect(self._offered, news))
        self._answer |= self._robot in news.asked

    def receive_unproven(
        self, news: KeyNews, now_ns: int, sent_by_robot: Callable[[Keyring], bool]
    ) -> None:
        """
        Process a message whose sender has no valid key yet.

        Its changes count only if they admit the sender. Otherwise any listener could replay a
        change that was signed but never committed.

        :param sent_by_robot: returns whether a robot of a keyring has signed the frame.
        """
        if news.count <= self._history.count:
            return
        self._answer = True
        offered = self._collect(self._unproven, news)
        if offered and now_ns >= self._checked_ns + UNPROVEN_NS:
            self._checked_ns = now_ns
            trial = self._history.copy()
            trial.extend(offered)
            if sent_by_robot(trial.keyring):
                self._history.extend(offered)

    def asked_by_station(self, count: int, now_ns: int) -> None:
        """Note that a station has `count` changes, and answer if it lacks some."""
        if count >= self._history.count:
            return
        if self._station_count is None or count < self._station_count:
            self._station_count = count
        if now_ns >= self._station_ns + STATION_NS:
            self._station_ns, self._answer = now_ns, True

    def _collect(self, pages: dict[int, KeyringChange], news: KeyNews) -> list[KeyringChange]:
        """Add the changes of a message, and return all of its round once none is missing."""
        count = self._history.count
        wanted = range(count + 1, min(news.count, count + ROUND_CHANGES) + 1)
        for number in [each for each in pages if each <= count]:
            del pages[number]
        pages.update({each.number: each for each in news.changes if each.number in wanted})
        complete = news.changes and all(number in pages for number in wanted)
        return [pages[number] for number in wanted] if complete else []

    def news(self, alive: Mapping[str, int], now_ns: int) -> list[KeyNews]:
        """
        Return the messages to broadcast now, each in a frame of its own.

        :param alive: the incarnation of each other live robot.
        """
        history = self._history
        changed = self._announced != history.count
        if now_ns < self._quiet_until_ns and not changed:
            return []
        if changed:
            self._announced, self._asked = history.count, {}
        counts = {boot: self.status(*boot).count for boot in alive.items()}
        self._asked = {
            boot: self._asked.get(boot, (now_ns, now_ns - SELDOM_NS))
            for boot, count in counts.items()
            if max(count, 0) < history.count
        }
        due = [boot for boot in self._asked if self._ask_ns(boot) <= now_ns]
        asked = sorted(due, key=lambda boot: self._asked[boot][1])[:ASKED_MAX]
        for boot in asked:
            self._asked[boot] = (self._asked[boot][0], now_ns)
        if not (changed or asked or self._answer):
            return []
        self._answer, self._quiet_until_ns = False, now_ns + ASK_NS
        names = tuple(robot for robot, _ in asked)
        # A robot that has not answered usually lacks only the last change.
        known = [counts[boot] for boot in asked if counts[boot] >= 0]
        if self._station_count is not None:
            known.append(self._station_count)
            self._station_count = None
        first = min(known, default=history.count - bool(changed or asked))
        pages = _pages(history.changes[first : first + ROUND_CHANGES])
        return [KeyNews(history.count, history.head, names, page) for page in pages]

    def _ask_ns(self, boot: tuple[str, int]) -> int:
        first_ns, last_ns = self._asked[boot]
        return last_ns + (ASK_NS if last_ns - first_ns < EAGER_NS else SELDOM_NS)


def _pages(changes: list[KeyringChange]) -> list[tuple[KeyringChange, ...]]:
    pages: list[tuple[KeyringChange, ...]] = [()]
    room = PAGE_BYTES
    for change in changes:
        size = len(CHANGES.encode(change))
        if size > room and pages[-1]:
            pages.append(())
            room = PAGE_BYTES
        pages[-1] += (change,)
        room -= size
    return pages
