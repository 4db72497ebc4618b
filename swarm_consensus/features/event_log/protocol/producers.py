"""
Tracking of each producer's last write, used to deduplicate retries.

Based on Kafka's KIP-98, except that sequence numbers may have gaps, so a producer can use its own
event numbers. A producer must therefore wait for the response to one append before sending the
next.
"""

from __future__ import annotations

from collections.abc import Iterable
import re

from swarm_consensus.core.base.values import value
from swarm_consensus.features.event_log.protocol.records import NUMBER_MAX, Appended, RecordAppend

# Maximum number of tracked producers. The least recently active of the larger class is evicted, so
# that short-lived clients with automatic producers do not evict the named ones.
PRODUCERS_MAX = 1_000
_AUTOMATIC = re.compile('[0-9a-f]{32}').fullmatch


@value
class ProducerRun:
    """
    Consecutive records from one producer.

    :param number: producer's sequence number of the first record.
    :param offset: offset of the first record.
    :raises ValueError: a number is out of range.
    """

    producer: str
    number: int
    offset: int
    count: int

    def __post_init__(self) -> None:
        if max(self.number, self.offset) + self.count > NUMBER_MAX:
            raise ValueError('the numbers of a producer are out of range')


class Producers:
    """The last run of each producer."""

    def __init__(self, runs: Iterable[ProducerRun] = ()) -> None:
        self._automatic: dict[str, ProducerRun] = {}
        self._named: dict[str, ProducerRun] = {}
        for run in runs:
            self.note(run)

    def note(self, run: ProducerRun) -> None:
        """Record a written run."""
        runs = self._automatic if _AUTOMATIC(run.producer) else self._named
        # Reinsert at the end to keep the producers ordered by their last write.
        runs.pop(run.producer, None)
        runs[run.producer] = run
        if len(self._automatic) + len(self._named) > PRODUCERS_MAX:
            larger = max(self._automatic, self._named, key=len)
            del larger[next(iter(larger))]

    def repeated(self, append: RecordAppend) -> Appended:
        """Return how many of the records are duplicates, and the offset of the first."""
        run = self._automatic.get(append.producer) or self._named.get(append.producer)
        if run is None or not append.producer:
            return Appended(-1)
        repeated = min(len(append.records), max(0, run.number + run.count - append.number))
        before = append.number - run.number
        return Appended(run.offset + before if repeated and before >= 0 else -1, repeated)

    def copy(self) -> Producers:
        """Return an independent copy."""
        other = Producers()
        other._automatic, other._named = self._automatic.copy(), self._named.copy()
        return other

    @property
    def runs(self) -> tuple[ProducerRun, ...]:
        """Return all runs, in each class the least recently written first."""
        return (*self._automatic.values(), *self._named.values())
