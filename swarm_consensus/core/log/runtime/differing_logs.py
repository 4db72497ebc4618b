"""
Halts the log while robots of one swarm hold different logs (docs/storage.md).

Raft finds the difference. The robots cannot tell which log is right, so both sides stop serving,
and a person chooses. Each side stores the other's name, so that neither resumes when the other is
switched off, and tells all robots. Those that hear it halt too, for as long as they do.

The halt ends when the named robots have given up their logs, or with a new generation.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from swarm_consensus.core.base.records import DIFFERING_LOGS_KEY, FIRST_BOOT_KEY, Record
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Severity
from swarm_consensus.core.health.finding_kinds import LOGS_DIFFER
from swarm_consensus.core.log.raft.status import LogConflict
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.members.messages import (
    DIFFERING_PEERS_MAX,
    LogGivenUp,
    LogsDiffer,
    PeerBoot,
)
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.hashes import swarm_hash
from swarm_consensus.core.storage.errors import StorageFull

# The period of the reports in a small swarm, and for how many periods one halts its receiver.
PERIOD_NS = SECOND // 2
VALID_PERIODS = 10


@value
class _Stored:
    """The record DIFFERING_LOGS_KEY; it holds only in the generation of that number."""

    generation: int
    peers: tuple[PeerBoot, ...]


@value
class _Report:
    """A robot's report that its log differs from that of `peer`, and the boot that sent it."""

    peer: str
    boot: int
    expires_ns: int


_RECORDS: Codec[_Stored] = Codec({1: _Stored})


def stored_differing_peers(records: Sequence[Record], generation: int) -> tuple[PeerBoot, ...]:
    """Return the peers whose logs a robot has found to differ, in this generation."""
    data = _data_of(records, DIFFERING_LOGS_KEY)
    stored = _RECORDS.decode(data) if data else None
    return stored.peers if stored is not None and stored.generation == generation else ()


def _data_of(records: Sequence[Record], key: str) -> bytes | None:
    return next((record.data for record in records if record.key == key), None)


class DifferingLogs(Feature):
    """
    One robot's knowledge of peers with another log.

    :ivar _peers: each such peer, with its last boot that had the other log. A few are enough to
        halt; any further ones are found again when these have given up their logs.
    :ivar _reports: the newest report of each robot that knows such a peer.
    :ivar _first_boot: the boot in which this robot's log was begun; 0 if unknown.
    """

    messages = (LogsDiffer, LogGivenUp)
    needs_disk = False

    def __init__(self, core: Core) -> None:
        self._core = core
        self._generation = core.boot.swarm ^ swarm_hash(core.config.swarm)
        self._stored = stored_differing_peers(core.boot.records, self._generation)
        members = core.log_members.robots
        self._peers = {peer.robot: peer.boot for peer in self._stored if peer.robot in members}
        self._reports: dict[str, _Report] = {}
        first_boot = int(_data_of(core.boot.records, FIRST_BOOT_KEY) or 0)
        self._first_boot = first_boot if core.raft.last_index else core.boot.incarnation
        self._conflicts: dict[str, LogConflict] = {}
        self._announced = self._stored
        self._due_ns = core.boot.time_ns
        self._reason = ''
        self.dormant = not self._stored
        core.raft.host.on_conflict = self._on_conflict
        self._set_halted(self._describe())

    def _on_conflict(self, conflict: LogConflict) -> None:
        if conflict.robot in self._core.log_members.robots:
            self._conflicts[conflict.robot] = conflict
            self.dormant = False

    def receive(
        self,
        receipt: Receipt[object],
        message: LogsDiffer | LogGivenUp,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Process a peer's report, or its response to this robot's."""
        if receipt.sender not in self._core.log_members.robots:
            return
        self.dormant = False
        if isinstance(message, LogsDiffer):
            self._on_report(receipt, message, now_ns)
        elif self._peers.get(receipt.sender) == message.boot:
            del self._peers[receipt.sender]
        self.step(False, now_ns, outputs)

    def _on_report(self, receipt: Receipt[object], report: LogsDiffer, now_ns: int) -> None:
        core = self._core
        self._reports.pop(receipt.sender, None)
        if report.peers:
            expires_ns = now_ns + VALID_PERIODS * self._period_ns
            peer_name = report.peers[0].robot
            self._reports[receipt.sender] = _Report(peer_name, receipt.incarnation, expires_ns)
        own_id = core.raft.founded_log_id
        differs = bool(own_id and report.log_id and own_id != report.log_id)
        for peer in report.peers:
            if peer.robot != core.config.robot:
                continue
            # A new disk may have a clock in the past, but it stays empty while the log is halted.
            if peer.boot < self._first_boot or not core.raft.last_index:
                core.sender.offer(LogGivenUp(peer.boot), (receipt.sender,))
            else:
                differs = True
        if differs:
            self._add_peer(receipt.sender, receipt.incarnation)

    def _add_peer(self, robot: str, boot: int) -> None:
        if robot in self._peers or len(self._peers) < DIFFERING_PEERS_MAX:
            self._peers[robot] = boot

    @property
    def _period_ns(self) -> int:
        return PERIOD_NS * self._core.sender.overlay.stretch

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Halt or resume the log, store the peers, and report them."""
        for robot, conflict in self._conflicts.items():
            self._add_peer(robot, self._boot_of(robot))
            outputs.append(Notice(_conflict_text(conflict), error=True))
        self._conflicts.clear()
        self._drop_old_reports(now_ns)

        reason = self._describe()
        if bool(reason) != bool(self._reason):
            text = (
                f'{reason}: {self._fix}' if reason else 'no log differs any more; the log resumes'
            )
            outputs.append(Notice(text, error=bool(reason)))
        self._set_halted(reason)

        peers = tuple(PeerBoot(robot, boot) for robot, boot in sorted(self._peers.items()))
        self._store(peers)
        if peers != self._announced or (peers and now_ns >= self._due_ns):
            self._announced = peers
            self._due_ns = now_ns + self._period_ns
            raft = self._core.raft
            report = LogsDiffer(raft.founded_log_id, raft.last_term, raft.last_index, peers)
            self._core.sender.offer(report)
        self.dormant = not reason and peers == self._stored

    def _drop_old_reports(self, now_ns: int) -> None:
        """Drop the reports that have expired, or that a later boot of their robot would repeat."""
        for robot, report in list(self._reports.items()):
            if now_ns >= report.expires_ns or self._boot_of(robot) > report.boot:
                del self._reports[robot]

    def _boot_of(self, robot: str) -> int:
        return self._core.members.silence(robot, 0)[1]

    def _set_halted(self, reason: str) -> None:
        self._reason = reason
        self._core.raft.set_halted(bool(reason))
        self._core.log_members.halt_reason = reason and f'{reason}; see the finding logs-differ'

    def _store(self, peers: tuple[PeerBoot, ...]) -> None:
        if peers == self._stored:
            return
        data = _RECORDS.encode(_Stored(self._generation, peers)) if peers else None
        try:
            self._core.storage.write_records((Record(DIFFERING_LOGS_KEY, data),))
        except StorageFull:
            # The halt holds in memory, and the next step tries again.
            return
        self._stored = peers

    def _describe(self) -> str:
        """Return why the log is halted, or '' if it is not."""
        if self._peers:
            raft = self._core.raft
            cause = (
                f'the log of {", ".join(sorted(self._peers))} differs from that of this robot (id '
                f'{raft.founded_log_id:08x}, {raft.last_index} entries)'
            )
        elif self._reports:
            robot = min(self._reports)
            cause = f'the logs of {robot} and {self._reports[robot].peer} differ'
        else:
            return ''
        return f'{cause}, so no reads or writes are served'

    @property
    def _fix(self) -> str:
        robot = self._core.config.robot
        return (
            f'nothing is deleted; choose one log. To keep that of {robot}: stop it, run '
            f'`swarm recover swarm.yaml --robot {robot}` there, and start it. To give it up: stop '
            'each robot that has it, move its storage directory away, and start it'
        )

    def status(self) -> dict[str, Any]:
        """Return the finding."""
        if not self._reason:
            return {}
        return {'findings': (LOGS_DIFFER.finding(self._reason, self._fix, Severity.ERROR),)}


def _conflict_text(conflict: LogConflict) -> str:
    if not conflict.index:
        what = 'it was begun separately, as by robots with new disks'
    elif conflict.other_term:
        here = f'of term {conflict.term}' if conflict.term else 'missing'
        what = f'entry {conflict.index} is {here} here and of term {conflict.other_term} there'
    else:
        what = f'its snapshot of the state at entry {conflict.index} differs'
    return f'the log of {conflict.robot} contradicts what this robot has committed: {what}'
