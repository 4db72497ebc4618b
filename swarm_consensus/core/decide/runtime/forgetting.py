"""
Forgets committed instances `keep` after their last decision or evidence, through the log.

Evidence on a final decision does not travel, so the leader may not know of it. It therefore gives
notice first. A robot with newer evidence objects, and the leader forgets the other instances after
a grace period. It needs a majority of voters whose own `keep` has passed too.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Sequence
import heapq

from swarm_consensus.core.base.bounds import COMMAND_OVERHEAD_BYTES
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.policy.electorate import Electorate
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.runtime.kept_instances import KeptInstance, KeptInstances
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.log.state.commands import ForgetCommand, ForgetRow, ForgetStep
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature, ticks_until
from swarm_consensus.core.loop.values.events import Output

ROUND_NS = SECOND
GRACE_NS = 2 * SECOND
RETRY_NS = 5 * SECOND
# Instances that one round examines; fewer under a byte budget, which user commands need too.
ROUND_INSTANCES = 2_000
ROUND_INSTANCES_BUDGETED = 100
# The idle times are saved so often in the shortest `keep`, and at least once in the period.
SAVES_PER_KEEP = 8
SAVE_PERIOD_NS_MAX = 60 * SECOND
# A batch fits into an entry with any `value_bytes_max`.
_BATCH_BYTES = COMMAND_OVERHEAD_BYTES - 2_000
_ROW_BYTES = 22


class Forgetting(Feature):
    """Runtime feature that implements `keep` at the level committed."""

    def __init__(self, core: Core) -> None:
        self._core = core
        policies = [policy for policy in core.config.policies if policy.level is Level.COMMITTED]
        periods_ns = [policy.keep_ns // SAVES_PER_KEEP for policy in policies if policy.keep_ns]
        self._instances = KeptInstances(
            core.storage,
            core.boot.records,
            period_ns=max(ROUND_NS, min([*periods_ns, SAVE_PERIOD_NS_MAX])),
            now_ns=core.boot.time_ns,
        )
        # A heap of the next time at which each subject of `_queued` may be due.
        self._queue: list[tuple[int, str]] = []
        self._queued: set[str] = set()
        # This leader's notices, as the end of the grace period, term, and rows by subject.
        self._notices: deque[tuple[int, int, dict[str, ForgetRow]]] = deque()
        self._read_index = 0
        self._round_ns = core.boot.time_ns
        self.dormant = not periods_ns and self._instances.is_empty
        if not self.dormant:
            core.coordinator.use.listeners.append(self._on_evidence)
            self._track_new_decisions(core.boot.time_ns)

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Run a round, and save the idle times, if either is due."""
        self._track_new_decisions(now_ns)
        self._instances.save_if_due(self._core.state.index, now_ns)
        if now_ns < self._round_ns:
            return
        self._round_ns = now_ns + ROUND_NS
        due = self._take_due_instances(now_ns)
        while self._notices and self._notices[0][0] <= now_ns:
            _, term, rows = self._notices.popleft()
            if term == self._core.raft.term:
                self._propose(
                    ForgetStep.FORGET, self._approved_instances(list(rows.values()), now_ns)
                )
        self._propose(ForgetStep.NOTICE, self._approved_instances(due, now_ns))

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks, at least 1, until the next round."""
        return ticks_until(self._round_ns, now_ns, self._core.config.tick_ns)

    def on_forget_applied(self, command: ForgetCommand, now_ns: int) -> None:
        """React to a notice or an objection of the present term."""
        if self.dormant or command.term != self._core.raft.term:
            return
        if command.step is ForgetStep.NOTICE and self._is_leader():
            rows = {row[0]: row for row in command.rows}
            self._notices.append((now_ns + GRACE_NS, command.term, rows))
        elif command.step is ForgetStep.NOTICE:
            self._propose(ForgetStep.OBJECTION, self._instances_still_in_use(command.rows, now_ns))
        elif command.step is ForgetStep.OBJECTION and self._is_leader():
            for subject, _, idle_ms in command.rows:
                self._instances.on_evidence(subject, now_ns - idle_ms * MILLISECOND)
                for _, _, rows in self._notices:
                    rows.pop(subject, None)

    def on_forgotten(self, subjects: Iterable[str], now_ns: int) -> None:
        """Drop the local state of subjects that have left the ledger."""
        for subject in subjects:
            keeps_table = self._has_evidence_too_late_to_object(subject, now_ns)
            self._instances.remove(subject)
            self._core.coordinator.forget(subject, now_ns, keeps_table=keeps_table)

    def _has_evidence_too_late_to_object(self, subject: str, now_ns: int) -> bool:
        """Return whether evidence has arrived while the entry that forgets it was under way."""
        instance = self._instances.get(subject)
        if instance is None or not instance.has_evidence:
            return False
        idle_ns = self._instances.times.idle_ns(subject, now_ns)
        return idle_ns < min(GRACE_NS, self._keep_ns(subject)) // 2

    def _is_leader(self) -> bool:
        return self._core.raft.leader == self._core.config.robot

    def _keep_ns(self, subject: str) -> int:
        return _keep_ns(self._core.coordinator.policy(subject), subject)

    def _on_evidence(self, subject: str, now_ns: int) -> None:
        self._track_new_decisions(now_ns)
        self._instances.on_evidence(subject, now_ns)

    def _get_and_refresh_instance(self, subject: str, now_ns: int) -> KeptInstance | None:
        """Return an instance. Its use by a feature, such as the object map, counts as evidence."""
        if self._core.coordinator.use.is_needed(subject):
            self._instances.on_evidence(subject, now_ns)
        return self._instances.get(subject)

    def _track_new_decisions(self, now_ns: int) -> None:
        """Take over the new decisions, from entries or from a snapshot."""
        for decision in self._core.state.ledger.in_force_after(self._read_index):
            subject = decision.subject
            self._read_index = decision.index
            if keep_ns := self._keep_ns(subject):
                self._instances.on_decided(subject, decision.index, now_ns)
                if subject not in self._queued:
                    self._queued.add(subject)
                    due_ns = now_ns + keep_ns - self._instances.times.idle_ns(subject, now_ns)
                    heapq.heappush(self._queue, (due_ns, subject))

    def _take_due_instances(self, now_ns: int) -> list[ForgetRow]:
        """Return instances whose `keep` has passed; they are due again until they are forgotten."""
        due = []
        for _ in range(ROUND_INSTANCES_BUDGETED if self._core.sender.budgeted else ROUND_INSTANCES):
            while self._queue and self._instances.get(self._queue[0][1]) is None:
                self._queued.remove(heapq.heappop(self._queue)[1])
            if not self._queue or self._queue[0][0] > now_ns:
                break
            subject = self._queue[0][1]
            instance = self._get_and_refresh_instance(subject, now_ns)
            assert instance is not None
            wait_ns = self._keep_ns(subject) - self._instances.times.idle_ns(subject, now_ns)
            if wait_ns <= 0:
                due.append((subject, instance.index, 0))
                wait_ns = RETRY_NS
            heapq.heapreplace(self._queue, (now_ns + wait_ns, subject))
        return due

    def _approved_instances(self, rows: Sequence[ForgetRow], now_ns: int) -> list[ForgetRow]:
        """Return the instances that this robot may forget now; none unless it leads."""
        if not rows or not self._is_leader():
            return []
        voters = self._core.coordinator.voters.electorate(Level.COMMITTED, now_ns)
        return [row for row in rows if self._has_expired_for_majority(row[0], voters, now_ns)]

    def _has_expired_for_majority(self, subject: str, voters: Electorate, now_ns: int) -> bool:
        """Return whether the `keep` of a majority of the voters has passed."""
        instance = self._get_and_refresh_instance(subject, now_ns)
        if instance is None:
            return False
        idle_ns = self._instances.times.idle_ns(subject, now_ns)
        tally = voters.count_by_policy(subject, self._core.coordinator.policy(subject))
        support = sum(count for policy, count in tally if 0 < _keep_ns(policy, subject) <= idle_ns)
        return support >= voters.needed

    def _instances_still_in_use(self, rows: Sequence[ForgetRow], now_ns: int) -> list[ForgetRow]:
        """Return the instances whose evidence on this robot outlasts the grace period."""
        objections = []
        for subject, index, _ in rows:
            instance = self._get_and_refresh_instance(subject, now_ns)
            if instance is not None and instance.has_evidence:
                idle_ns = self._instances.times.idle_ns(subject, now_ns)
                keep_ns = self._keep_ns(subject)
                # Half of the period allows for the delay of the notice.
                if idle_ns + min(GRACE_NS, keep_ns) // 2 < keep_ns:
                    objections.append((subject, index, idle_ns // MILLISECOND))
        return objections

    def _propose(self, step: ForgetStep, rows: Sequence[ForgetRow]) -> None:
        core = self._core
        if core.log_writer.paused_by_full_disk:
            return
        for batch in _batches(rows):
            command = ForgetCommand(core.request_ids.new_read(), core.raft.term, step, batch)
            core.raft.propose(command.request_id, core.commands.encode(command))


def _keep_ns(policy: Policy | None, subject: str) -> int:
    """Return for how long a policy keeps the committed decision on a subject; 0 for ever."""
    return policy.keep_ns_of(subject) if policy and policy.level is Level.COMMITTED else 0


def _batches(rows: Sequence[ForgetRow]) -> Iterable[tuple[ForgetRow, ...]]:
    batch: list[ForgetRow] = []
    size = 0
    for row in rows:
        row_bytes = _ROW_BYTES + len(row[0].encode())
        if size + row_bytes > _BATCH_BYTES:
            yield tuple(batch)
            batch = []
            size = 0
        batch.append(row)
        size += row_bytes
    if batch:
        yield tuple(batch)
