"""
The key `keep`: tracks when instances were last used, and votes in their censuses.

Each shard (protocol/census.py) is inspected once a period. The robot then announces the instances
on which it had evidence, stores their ages, and starts a census if one is unused. The announcement
is needed because a census may omit the ballot of the only robot with evidence.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from heapq import heappop, heappush
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.idle_times import IdleTimes
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.agreed.protocol.agreement import Agreement
from swarm_consensus.features.agreed.protocol.census import census_of, subject_key

# The period is `keep` divided by this, within the two limits.
PERIODS_PER_KEEP = 4
PERIOD_MIN_NS = SECOND
PERIOD_MAX_NS = 600 * SECOND
# New subjects wait for a running census, so a liar must not run one right after another.
PAUSE_NS = SECOND // 2
KEYS_MAX = 256
AGES_MAX = 4096


@value
class InstancesUsed:
    """Announcement of the instances of a census on which the sender has had new evidence."""

    census: str
    keys: Annotated[tuple[int, ...], Bounds(length_max=KEYS_MAX)]


@value
class AgesKept:
    """
    Persistent record of the ages in a shard; without it, each reboot would restart `keep`.

    :param ages: (key, settled epoch, seconds since the last use) of each instance.
    """

    census: str
    ages: Annotated[tuple[tuple[int, int, int], ...], Bounds(length_max=AGES_MAX)]

    @property
    def key(self) -> str:
        """The storage key."""
        return f'ages/{self.census}'


@dataclass(slots=True)
class _Instance:
    """
    A settled instance that has `keep`.

    :ivar evidence_ns: time of the newest evidence that this robot has announced.
    """

    key: int
    keep_ns: int
    evidence_ns: int | None = None


@dataclass(slots=True)
class _Shard:
    """The instances of one census that have `keep`; `stored` is its record on disk."""

    period_ns: int
    instances: dict[str, _Instance] = field(default_factory=dict)
    stored: AgesKept | None = None


class Retention:
    """One robot's timers for `keep`."""

    def __init__(self, core: Core, agreement: Agreement, restored: Iterable[AgesKept]) -> None:
        self._core = core
        self._agreement = agreement
        self._policies = Policies(core.config.policies)
        self._random = core.random_for('agreed retention')
        # The newest decision, evidence or announcement of each instance.
        self._times = IdleTimes()
        self._shards: dict[str, _Shard] = {}
        # Heap of the next inspection of each shard.
        self._due: list[tuple[int, str]] = []
        # Censuses to start, one at a time.
        self._wanted: dict[str, None] = {}
        # When each census last ran with this robot's ballot.
        self._ran_ns: dict[str, int] = {}
        ages_s = {
            (kept.census, key, epoch): age_s for kept in restored for key, epoch, age_s in kept.ages
        }
        for subject in agreement.settled_subjects:
            where = census_of(subject), subject_key(subject), agreement.settled_epoch(subject)
            self.renew(subject, core.boot.time_ns, idle_ns=ages_s.get(where, 0) * SECOND)

    @property
    def due_ns(self) -> int | None:
        """Return the time of the next inspection; None if there are no instances."""
        return self._due[0][0] if self._due else None

    def renew(self, subject: str, now_ns: int, idle_ns: int = 0) -> None:
        """Record a use of a settled subject, `idle_ns` ago, if it has `keep`."""
        policy = self._policies.find(subject)
        if policy is None or not policy.keep_ns_of(subject):
            return
        census = census_of(subject)
        if census not in self._shards:
            period_ns = self._period_ns(subject.partition('/')[0])
            self._shards[census] = _Shard(period_ns)
            heappush(self._due, (now_ns + self._random.randrange(period_ns), census))
        new = _Instance(subject_key(subject), policy.keep_ns)
        self._shards[census].instances.setdefault(subject, new)
        self._times.record_use(subject, now_ns - idle_ns)

    def _period_ns(self, root: str) -> int:
        keep_ns = min(
            policy.keep_ns
            for policy in self._core.config.policies
            if policy.keep_ns and policy.name.partition('/')[0] == root
        )
        return min(max(keep_ns // PERIODS_PER_KEEP, PERIOD_MIN_NS), PERIOD_MAX_NS)

    def forget(self, subject: str) -> None:
        """Drop the timer of a forgotten subject."""
        if shard := self._shards.get(census_of(subject)):
            shard.instances.pop(subject, None)
            self._times.remove(subject)

    def receive(self, message: InstancesUsed, now_ns: int) -> None:
        """Restart the timers of the instances on which a peer has evidence."""
        if shard := self._shards.get(message.census):
            keys = set(message.keys)
            for subject, instance in shard.instances.items():
                if instance.key in keys:
                    self._times.record_use(subject, now_ns)

    def inspect_due_shards(self, now_ns: int) -> list[AgesKept]:
        """Inspect the shards that are due, and return the records to store."""
        records = []
        while self._due and self._due[0][0] <= now_ns:
            _, census = heappop(self._due)
            shard = self._shards[census]
            if self._find_unused(census, now_ns):
                self._wanted[census] = None
            kept = self._ages_record(census, shard, now_ns)
            if kept != shard.stored:
                shard.stored = kept
                records.append(kept)
            if shard.instances:
                heappush(self._due, (now_ns + shard.period_ns, census))
            else:
                del self._shards[census]
                self._wanted.pop(census, None)
        return records

    def _ages_record(self, census: str, shard: _Shard, now_ns: int) -> AgesKept:
        ages = [
            (instance.key, self._agreement.settled_epoch(subject), age_s)
            for subject, instance in shard.instances.items()
            if (age_s := self._times.idle_ns(subject, now_ns) // SECOND) > 0
        ]
        return AgesKept(census, tuple(ages[:AGES_MAX]))

    def _find_unused(self, census: str, now_ns: int) -> set[str]:
        """Announce new evidence, and return the instances of a census that may be forgotten."""
        shard = self._shards.get(census)
        if shard is None:
            return set()
        self._announce_used(census, shard, now_ns)
        # A peer's evidence takes up to a period to be announced.
        known_ns = now_ns - shard.period_ns
        return {
            subject
            for subject, instance in shard.instances.items()
            if self._times.idle_ns(subject, known_ns) >= instance.keep_ns
        }

    def _announce_used(self, census: str, shard: _Shard, now_ns: int) -> None:
        keys = []
        for subject, instance in shard.instances.items():
            evidence_ns = self._core.coordinator.use.last_use_ns(subject, now_ns)
            if evidence_ns is not None and evidence_ns != instance.evidence_ns:
                instance.evidence_ns = evidence_ns
                self._times.record_use(subject, evidence_ns)
                keys.append(instance.key)
        for first in range(0, len(keys), KEYS_MAX):
            message = InstancesUsed(census, tuple(keys[first : first + KEYS_MAX]))
            self._core.sender.offer(message, ())

    def vote_in_censuses(self, now_ns: int) -> bool:
        """Join the running censuses, or start a wanted one; return whether a ballot was cast."""
        running = self._agreement.running_censuses
        voted = False
        for census, has_ballot in running.items():
            if has_ballot:
                self._ran_ns[census] = now_ns
            elif self._has_pause_elapsed(census, PAUSE_NS, now_ns):
                voted |= self._agreement.vote_in_census(census, self._find_unused(census, now_ns))
        while self._wanted and not voted and not any(running.values()):
            census = next(iter(self._wanted))
            del self._wanted[census]
            is_due = self._has_pause_elapsed(census, self._shards[census].period_ns, now_ns)
            if (
                is_due
                and self._has_quorum(now_ns)
                and (unused := self._find_unused(census, now_ns))
            ):
                voted = self._agreement.vote_in_census(census, unused)
        return voted

    def _has_pause_elapsed(self, census: str, pause_ns: int, now_ns: int) -> bool:
        return census not in self._ran_ns or now_ns - self._ran_ns[census] >= pause_ns

    def _has_quorum(self, now_ns: int) -> bool:
        alive = self._core.members.configured_alive(now_ns)
        return self._agreement.count_unmuted(alive) >= self._agreement.config.thresholds.responsive
