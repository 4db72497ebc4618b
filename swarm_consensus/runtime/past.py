"""
How far a robot had been before it booted: what its disk says, and what the others remember.

A disk that was put back to an older copy looks as sound as any. So the others tell each robot that
listens for its name (peer_tracker.py) what they know of it: the newest boot that they heard, and
what it had promised them (protocols/raft/promises.py). Only then does it take part.

A robot that had been further than its disk has forgotten promises: it begins again as one that lost
its log, with what is there put aside. One whose boots are numbered below those that others heard
would be taken for an earlier boot of itself, as one with a new disk and a clock in the past is: it
begins again with a number above them all.

What is remembered is in memory. Where the others were off as well nobody knows, and the robot takes
its disk for what it is: a fork is found when the logs meet (forks.py).

No message is made for it, so that robots of every release bear it: one that listens passes over all
that is said to it but `NameInUse`, and over that where it names nobody. `NameInUse` with the nonce
of the robot that listens and no name tells the newest boot, and what follows in the same frame are
words of the robot itself, repeated to it.
"""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.protocols.raft import (
    AppendReply,
    Message,
    Promise,
    Restored,
    VoteReply,
    VoteRequest,
    is_kept,
)
from swarm_consensus.runtime.events import BeginAgain, Notice, Output
from swarm_consensus.runtime.peer_tracker import NameInUse

# Of boots: beyond it there would be no room for the next ones.
INCARNATION_MAX = 2**62


def remembered(
    robot: str, nonce: int, incarnation: int, promise: Promise
) -> tuple[NameInUse | Message, ...]:
    """
    Return what to tell a robot that listens for its name.

    :param nonce: of the boot that listens: what was recorded earlier is no answer to it.
    :param incarnation: newest boot that was heard of it; 0: none.
    :param promise: as `Promises.promise_of` gives it, so its vote is one for itself or for the one
        that tells.
    """
    newest = NameInUse('', incarnation, nonce)
    if not promise.term:
        return (newest,)
    term, index, index_term = promise.term, promise.index, promise.index_term
    if promise.vote == robot:
        return newest, VoteRequest(term, robot, index, index_term, pre=False)
    reply = AppendReply(term, robot, False, index, hint_term=index_term)
    if promise.vote:
        return newest, reply, VoteReply(term, robot, True, pre=False)
    return newest, reply


class Past:
    """
    What one boot hears of those before it.

    :param incarnation: of this boot.
    :param before: number of the last boot on the disk; None: not known.
    :param restored: what the disk gave back.
    :ivar told: robots that have told it.
    """

    def __init__(
        self, robot: str, nonce: int, incarnation: int, before: int | None, restored: Restored
    ) -> None:
        self._robot = robot
        self._nonce = nonce
        self._incarnation = incarnation
        self._before = before
        self._restored = restored
        self._newest = 0
        self._finding = ''
        self.told: set[str] = set()

    def hear(self, sender: str, messages: Iterable[object]) -> None:
        """Take in a frame of another robot; it may tell what that one remembers."""
        fresh = False
        for message in messages:
            if isinstance(message, NameInUse):
                fresh = not message.robot and message.nonce == self._nonce
                if fresh and message.incarnation <= INCARNATION_MAX:
                    self.told.add(sender)
                    self._newest = max(self._newest, message.incarnation)
                    self._compare_boot(sender, message.incarnation)
            elif fresh:
                self._compare(sender, self._promise_in(sender, message))

    def _promise_in(self, sender: str, message: object) -> Promise:
        """Return what this robot had promised by words of its own; nothing by those of others."""
        if isinstance(message, (VoteRequest, VoteReply, AppendReply)):
            if message.sender == self._robot:
                if isinstance(message, VoteReply):
                    return Promise(message.term, sender)
                if isinstance(message, AppendReply):
                    return Promise(message.term, '', message.index, message.hint_term)
                return Promise(message.term, self._robot, message.last_index, message.last_term)
        return Promise()

    def _compare_boot(self, sender: str, newest: int) -> None:
        if self._before is not None and newest > self._before:
            has = f'ends with boot {self._before}' if self._before else 'is empty'
            self._find(f'{sender} has heard boot {newest} of this robot, and its disk {has}')

    def _compare(self, sender: str, promise: Promise) -> None:
        if not is_kept(promise, self._restored):
            what = f'entry {promise.index}' if promise.index else 'a vote'
            self._find(
                f'{sender} was promised {what} in term {promise.term} by this robot, and its disk '
                'does not have it'
            )

    def _find(self, finding: str) -> None:
        """Note what the disk lacks, unless it is known to."""
        if not self._restored.hard_state.lost:
            self._finding = self._finding or finding

    def verdict(self) -> BeginAgain | None:
        """Return how this robot has to begin again; None: it may take part."""
        if not self._finding and self._newest < self._incarnation:
            return None
        return BeginAgain(max(self._newest, self._incarnation), self._finding)


class LossNotices:
    """Says at the leader which robots have lost their logs, once for each loss."""

    def __init__(self) -> None:
        self._told: tuple[str, ...] = ()

    def look(self, forgetful: tuple[str, ...], outputs: list[Output]) -> None:
        """
        Tell what is new.

        :param forgetful: as of `Raft`.
        """
        for robot in forgetful:
            if robot not in self._told:
                text = (
                    f'{robot} has come back without what it had acknowledged: its disk is new, '
                    'damaged or an older copy, and its own log says which. It does not vote, and '
                    'its copy does not count, until it is let in again as a learner'
                )
                outputs.append(Notice(text, error=True))
        self._told = forgetful
