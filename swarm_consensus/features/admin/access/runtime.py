"""
Key management on one robot: commits changes, learns them from the log and from peers, stores them.

A change is a value in the key-value store, which every release replicates alike. The store is not
trusted: it only decides which of two concurrent changes came first.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from swarm_consensus.core.base.reasons import OWN_KEY_REVOKED
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.quorum import majority
from swarm_consensus.core.log.state.commands import keyvalue_command
from swarm_consensus.core.log.state.replicated import Event, Outcome
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature, ticks_until
from swarm_consensus.core.loop.values.events import FrameArrived, Notice, Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.core.radio.keys.keyring import KeyHolder, Keyring
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.radio.wire.frame import FrameHeader
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.features.admin.access.history.changes import (
    CHANGES,
    attestation,
    describe,
    digest,
)
from swarm_consensus.features.admin.access.history.gossip import ROUND_CHANGES, KeyGossip
from swarm_consensus.features.admin.access.history.key_history import OVERTAKEN, KeyHistory
from swarm_consensus.features.admin.access.history.messages import (
    KeyNews,
    KeyringChange,
    KeyringStatus,
)
from swarm_consensus.features.admin.access.messages import (
    KeyAttestationRequest,
    KeyAttestationResponse,
    KeyChangeRequest,
    KeyChangeResponse,
    KeyReport,
    KeyReportRequest,
    KeyReportResponse,
)
from swarm_consensus.features.admin.access.overheard import NewsReader, sent_by_robot
from swarm_consensus.features.admin.access.stored_changes import change_records, recorded_changes
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import (
    KEY_CHANGES_PREFIX,
    Put,
    Result,
    ResultStatus,
    prefix_end,
)
from swarm_consensus.features.keyvalue.runtime import REASONS

_LOG_END = prefix_end(KEY_CHANGES_PREFIX)
# Limits of one read of the store.
_READ_COUNT_MAX, _READ_BYTES_MAX = 10_000, 4_000_000


def log_key(swarm: str, change: KeyringChange) -> str:
    """Return the key of a change in the store; a junk value cannot take its place."""
    return f'{KEY_CHANGES_PREFIX}{change.number:09d}/{digest(swarm, change)[:8].hex()}'


class AccessFeature(Feature):
    """Runtime feature that keeps the keyring up to date. It is also its own `CommandKind`."""

    needs_disk = False
    applied_as_made = False
    command = staticmethod(keyvalue_command)

    def __init__(self, core: Core) -> None:
        self._core = core
        self._config = config = core.config
        kept = recorded_changes(core.boot.records)
        # Stored changes load this feature even if swarm.yaml no longer has keys.
        self._history = KeyHistory(config.swarm, core.credentials.keyring or Keyring(), kept)
        self._gossip = KeyGossip(config.robot, self._history)
        self._reader = NewsReader()
        self._stored = self._enforced = self._history.count
        self._robots: dict[str, KeyHolder] = {}
        self._problems: tuple[str, ...] = ()
        # The proposals of each change that are in flight or have an unknown outcome.
        self._undecided: Counter[KeyringChange] = Counter()
        self._exclude_revoked()

    # -- requests ----------------------------------------------------------------------------------

    def handle(
        self,
        request: KeyChangeRequest | KeyReportRequest | KeyAttestationRequest,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Propose a change, or report the keys."""
        if isinstance(request, KeyReportRequest):
            outputs.append(KeyReportResponse(request.key, self._report(request, now_ns)))
            return
        if isinstance(request, KeyAttestationRequest):
            outputs.append(KeyAttestationResponse(request.key, self._attestation(request.number)))
            return
        change = request.change
        if self._holds(change):
            # A client repeats its request until it gets a response.
            outputs.append(KeyChangeResponse(request.key, Status.DECIDED))
            return
        if refusal := self._history.refusal(change, self._config.robots) or self._lag(now_ns):
            outputs.append(self._failure(request, Status.REFUSED, refusal))
            return
        self._undecided[change] += 1
        put = Put(log_key(self._config.swarm, change), CHANGES.encode(change))
        key: Any = request
        self._core.proposals.request(
            self, KeyValueRequest(key, put, '', request.timeout_ns), now_ns, outputs
        )

    def answer(self, key: KeyChangeRequest, outcome: Outcome, now_ns: int) -> Output:
        """Return the response to a request whose change was applied to the store."""
        assert isinstance(outcome, Result)
        if outcome.status is not ResultStatus.DONE:
            return self.refuse(key, Status.REFUSED, REASONS[outcome.status], now_ns)
        self._read_log()
        return self._failure(key, Status.REFUSED, OVERTAKEN)

    def refuse(self, key: KeyChangeRequest, status: Status, reason: str, now_ns: int) -> Output:
        """Return the response to a request whose change failed or has an unknown outcome."""
        if status is not Status.UNKNOWN:
            self._undecided -= Counter([key.change])
        return self._failure(key, status, reason)

    def _failure(self, request: KeyChangeRequest, status: Status, reason: str) -> Output:
        """Return a failure, unless another request for the change has or may have succeeded."""
        change = request.change
        if self._holds(change):
            return KeyChangeResponse(request.key, Status.DECIDED)
        is_open = change.number > self._history.count
        if is_open and status is not Status.UNKNOWN and self._may_hold(change):
            status, reason = Status.UNKNOWN, f'{reason}; an earlier request for it may take effect'
        return KeyChangeResponse(request.key, status, reason)

    def _may_hold(self, change: KeyringChange) -> bool:
        """Return whether a change is proposed, or may be one that this robot lacks."""
        head = digest(self._config.swarm, change)
        return change in self._undecided or self._gossip.may_be_held(change.number, head)

    def _lag(self, now_ns: int) -> str:
        """
        Return why this robot is too far behind to propose a change, or ''.

        It would accept a rival of a change that it cannot verify, and diverge for good. Only voters
        that could block the quorum anyway can cause this refusal.
        """
        voters, count = self._core.raft.membership.voters, self._history.count
        statuses = (self._gossip.status(*boot) for boot in self._alive(now_ns).items())
        ahead = sorted(x.robot for x in statuses if x.count > count and x.robot in voters)
        if not ahead or len(voters) - len(ahead) >= majority(len(voters)):
            return ''
        return f'this robot lacks changes of keys; ask {ahead[0]}'

    def _attestation(self, number: int) -> bytes:
        swarm, keys = self._config.swarm, self._core.credentials.keys
        if keys is None or not 0 < number <= self._history.count:
            return b''
        head = digest(swarm, self._history.changes[number - 1])
        return attestation(swarm, head, keys.signing_key)

    def _holds(self, change: KeyringChange) -> bool:
        return self._history.contains(change.number, digest(self._config.swarm, change))

    def _report(self, request: KeyReportRequest, now_ns: int) -> KeyReport:
        core, history, robot = self._core, self._history, self._config.robot
        changes = history.changes[request.after : request.after + ROUND_CHANGES]
        report = KeyReport(robot, history.count, tuple(changes))
        if not request.members:
            return report
        alive = self._alive(now_ns)
        others = (self._gossip.status(*boot) for boot in alive.items())
        return replace(
            report,
            holders=tuple(history.keyring.holders.values()),
            robots=(KeyringStatus(robot, history.count), *others),
            absent=tuple(sorted(self._robots.keys() - {robot, *alive})),
            voters=tuple(core.raft.membership.voters),
            problems=self._problems,
        )

    # -- changes from the log and from peers -------------------------------------------------------

    def on_boot(self) -> None:
        """Take the changes of the restored snapshot."""
        self._read_log()

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Take the changes of a snapshot."""
        self._read_log()

    def on_commits_applied(self, changed: Sequence[Event], outputs: list[Output]) -> None:
        """Take newly committed changes."""
        if any(event.key.startswith(KEY_CHANGES_PREFIX) for event in changed):
            self._read_log()

    def _read_log(self) -> None:
        first = f'{KEY_CHANGES_PREFIX}{self._history.count + 1:09d}'
        page = self._core.state.keyvalue.range(first, _LOG_END, _READ_COUNT_MAX, _READ_BYTES_MAX)
        changes = []
        for item in sorted(page.items, key=lambda item: item.created_index):
            try:
                changes.append(CHANGES.decode(item.value))
            except MalformedError:
                self._core.coordinator.dropped['MALFORMED'] += 1
        self._history.extend(changes)

    def receive(
        self, receipt: Receipt[object], message: KeyNews, now_ns: int, outputs: list[Output]
    ) -> None:
        """Take the changes of a peer."""
        self._gossip.receive(receipt.sender, receipt.incarnation, message)

    def on_frame_rejected(self, frame: FrameArrived, now_ns: int) -> None:
        """Look for the admission of an unknown sender, which may be the leader that we lack."""
        for news in self._reader.read(frame):
            if not self._core.raft.status().has_quorum:
                self._gossip.receive_unproven(news, now_ns, partial(sent_by_robot, frame))

    def on_station_frame(
        self, header: FrameHeader, receipt: Receipt[object], now_ns: int, outputs: list[Output]
    ) -> None:
        """Note which changes a station lacks; its own changes are ignored."""
        for message in receipt.messages:
            if isinstance(message, KeyNews):
                self._gossip.asked_by_station(message.count, now_ns)
        if not receipt.messages and self._history.count:
            # An operator who has revoked their own key learns the outcome only from broadcasts.
            last = self._history.changes[-1]
            if last.revoked and header.sender == last.name == last.author:
                self._gossip.asked_by_station(last.number - 1, now_ns)

    # -- effects -----------------------------------------------------------------------------------

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Enforce and store new changes, then spread them."""
        history, sender = self._history, self._core.sender
        changed = self._enforced != history.count
        if changed:
            for change in history.changes[self._enforced :]:
                outputs.append(Notice(f'key change {change.number}: {describe(change)}'))
            self._enforced = history.count
            for change in [each for each in self._undecided if each.number <= history.count]:
                del self._undecided[change]
            self._exclude_revoked()
            self._answer_settled(outputs)
        if not (ticked or changed):
            return
        self._store()
        alive = self._alive(now_ns) if history.count else {}
        for news in self._gossip.news(self._unreadable(now_ns) | alive, now_ns):
            # A member that lacks a change may not know the key of this robot.
            sender.offer(news, clear=True)
            sender.send()
        problems = self._find_problems(alive)
        outputs += [Notice(each, error=True) for each in problems if each not in self._problems]
        self._problems = problems

    def _answer_settled(self, outputs: list[Output]) -> None:
        """Answer for changes that came by gossip. A revoked leader cannot report their commit."""
        settled = self._core.proposals.withdraw(self, lambda each: self._holds(each.change))
        outputs += [KeyChangeResponse(each.key, Status.DECIDED) for each in settled]

    def _exclude_revoked(self) -> None:
        """Stop counting robots without a valid key, and drop the evidence of revoked keys."""
        core, keyring = self._core, self._history.keyring
        robots = {name: each for name, each in keyring.holders.items() if keyring.is_robot(name)}
        gone = [name for name, each in self._robots.items() if robots.get(name) != each]
        self._robots = robots
        core.members.exclude(frozenset(keyring.revoked.values()).difference(keyring.holders))
        core.touched.update(core.coordinator.remove_robots(gone))

    def _store(self) -> None:
        if new := self._history.changes[self._stored :]:
            # Retried at the next tick, and reported as a problem until then.
            with suppress(StorageFull):
                self._core.storage.write_records(change_records(new))
                self._stored = self._history.count

    def _find_problems(self, alive: dict[str, int]) -> tuple[str, ...]:
        history, keys = self._history, self._core.credentials.keys
        found = [history.problem] if history.problem else []
        if differing := [boot[0] for boot in alive.items() if self._gossip.status(*boot).differs]:
            found.append(f'the changes of keys differ from those of {", ".join(differing)}')
        if self._stored < history.count:
            found.append('the disk is full, so a change of keys is not stored yet')
        if keys and history.keyring.revoked and keys.public_key in history.keyring.revoked:
            found.append(OWN_KEY_REVOKED)
        return tuple(found)

    def _alive(self, now_ns: int) -> dict[str, int]:
        """Return the incarnation of each other live robot."""
        members, own = self._core.members, self._config.robot
        return {r: members.silence(r, now_ns)[1] for r in members.alive(now_ns) if r != own}

    def _unreadable(self, now_ns: int) -> dict[str, int]:
        """Return the robots that may withhold their frame key since they lack our admission."""
        decryptor = self._core.decryptor
        if decryptor is None or not self._history.count:
            return {}
        # Their boot is unknown.
        return dict.fromkeys(decryptor.unreadable_senders(now_ns), 0)

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks until news may be due."""
        return ticks_until(self._gossip.due_ns, now_ns, self._config.tick_ns)

    def status(self) -> dict[str, Any]:
        """Return the problems for the diagnostics."""
        return {'key_problems': self._problems}
