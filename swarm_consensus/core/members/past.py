"""
Compares a robot's disk at boot with what its peers remember about it.

A disk restored from an older copy looks healthy. So while a robot probes its name
(name_claim.py), its peers send what they know about it: its newest boot, and the state that it
has acknowledged as durable (core/log/raft/durability.py). The robot takes part only after that.

A robot that was further along than its disk shows has lost acknowledged state: it sets its data
aside and restarts as if it had lost its log. A robot whose boot number is below one that its peers
have seen, e.g. with a new disk and a clock in the past, would be mistaken for an earlier boot: it
restarts with a higher number.

Peers keep this information only in memory. If they were off too, the robot trusts its disk, and a
fork is detected when the logs meet (core/log/runtime/differing_logs.py).

A report is a `BootReport`, followed in its frame by the robot's own earlier Raft messages.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Annotated

from swarm_consensus.core.base.bounds import UNSIGNED_64
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.durability import AcknowledgedState, is_on_disk
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.log.raft.messages import AppendReply, Message, VoteReply, VoteRequest
from swarm_consensus.core.loop.values.events import Notice, Output, RestartRequired

# Maximum boot number, which leaves room for later boots.
INCARNATION_MAX = 2**62


@value
class BootReport:
    """
    A peer's response to a name probe.

    :param incarnation: newest boot that the peer has seen of the probing robot; 0 if none.
    :param nonce: nonce of the probing boot, which prevents the replay of earlier reports.
    """

    # These must hold any value that a frame header can carry.
    incarnation: Annotated[int, UNSIGNED_64]
    nonce: Annotated[int, UNSIGNED_64]


def history_report(
    robot: str, nonce: int, incarnation: int, state: AcknowledgedState
) -> tuple[BootReport | Message, ...]:
    """
    Return the messages that remind a probing robot of its earlier state.

    :param state: any vote in it is for the robot itself or for the sender.
    """
    newest = BootReport(incarnation, nonce)
    if not state.term:
        return (newest,)
    term = state.term
    index = state.index
    index_term = state.index_term
    if state.vote == robot:
        return newest, VoteRequest(term, robot, index, index_term, pre=False)
    reply = AppendReply(term, robot, False, index, hint_term=index_term)
    if state.vote:
        return newest, reply, VoteReply(term, robot, True, pre=False)
    return newest, reply


class BootHistory:
    """
    Collects the peers' reports about this robot's earlier boots.

    :param incarnation: number of this boot.
    :param before: number of the last boot on the disk; None if unknown.
    :param restored: state restored from the disk.
    :ivar reporters: peers that have sent a report.
    """

    def __init__(
        self, robot: str, nonce: int, incarnation: int, before: int | None, restored: Restored
    ) -> None:
        self._robot = robot
        self._nonce = nonce
        self._incarnation = incarnation
        self._stored_boot = before
        self._restored = restored
        self._newest_boot = 0
        self._finding = ''
        self.reporters: set[str] = set()

    def on_frame(self, sender: str, messages: Iterable[object]) -> None:
        """Process a peer's frame, which may contain a report about this robot."""
        fresh = False
        for message in messages:
            if isinstance(message, BootReport):
                fresh = message.nonce == self._nonce
                if fresh and message.incarnation <= INCARNATION_MAX:
                    self.reporters.add(sender)
                    self._newest_boot = max(self._newest_boot, message.incarnation)
                    self._check_boot(sender, message.incarnation)
            elif fresh:
                self._check_state(sender, self._state_in(sender, message))

    def _state_in(self, sender: str, message: object) -> AcknowledgedState:
        """Return the state that an echoed message of ours proves; empty for other messages."""
        if isinstance(message, (VoteRequest, VoteReply, AppendReply)):
            if message.sender == self._robot:
                if isinstance(message, VoteReply):
                    return AcknowledgedState(message.term, sender)
                if isinstance(message, AppendReply):
                    return AcknowledgedState(message.term, '', message.index, message.hint_term)
                return AcknowledgedState(
                    message.term, self._robot, message.last_index, message.last_term
                )
        return AcknowledgedState()

    def _check_boot(self, sender: str, newest: int) -> None:
        if self._stored_boot is not None and newest > self._stored_boot:
            has = f'ends with boot {self._stored_boot}' if self._stored_boot else 'is empty'
            self._record_data_loss(
                f'{sender} has heard boot {newest} of this robot, and its disk {has}'
            )

    def _check_state(self, sender: str, state: AcknowledgedState) -> None:
        if not is_on_disk(state, self._restored):
            what = f'entry {state.index}' if state.index else 'a vote'
            self._record_data_loss(
                f'{sender} was promised {what} in term {state.term} by this robot, and its disk '
                'does not have it'
            )

    def _record_data_loss(self, finding: str) -> None:
        """Record what the disk is missing, unless the log is already marked as lost."""
        if not self._restored.hard_state.lost:
            self._finding = self._finding or finding

    def required_restart(self) -> RestartRequired | None:
        """Return the required restart, or None if this robot may take part."""
        if not self._finding and self._newest_boot < self._incarnation:
            return None
        return RestartRequired(max(self._newest_boot, self._incarnation), self._finding)


class LossNotices:
    """Reports on the leader which robots have lost their logs, once per loss."""

    def __init__(self) -> None:
        self._reported: tuple[str, ...] = ()

    def report_new(self, without_log: tuple[str, ...], outputs: list[Output]) -> None:
        """
        Report new losses.

        :param without_log: robots that have lost their logs, as given by `Raft`.
        """
        for robot in without_log:
            if robot not in self._reported:
                text = (
                    f'{robot} restarted without data that it had acknowledged: its disk is new, '
                    'damaged or an older copy (see its log output). It does not vote, and its '
                    'copy does not count, until it is readmitted as a learner'
                )
                outputs.append(Notice(text, error=True))
        self._reported = without_log
