"""Execution of the runtime's memory jobs on the robot's store."""

from __future__ import annotations

from swarm_consensus.features.recall.messages import (
    MemoryCheck,
    MemoryChecked,
    MemoryFetch,
    MemoryFetched,
    MemorySearch,
    MemorySearched,
)
from swarm_consensus.features.recall.protocol.messages import RecallReply
from swarm_consensus.features.recall.protocol.words import UNICODE, Analyzer
from swarm_consensus.features.recall.store.database import MemoryStore

MemoryJob = MemorySearch | MemoryFetch | MemoryCheck
JobResult = MemorySearched | MemoryFetched | MemoryChecked


def carry_out(
    job: MemoryJob, store: MemoryStore, now_ns: int, analyzer: Analyzer = UNICODE
) -> JobResult:
    """
    Run a job and return its result for the runtime.

    :raises MemoryStoreError: disk access failed.
    """
    if isinstance(job, MemorySearch):
        found = store.search(job.query, job.asker, now_ns, analyzer)
        return MemorySearched(job.asker, RecallReply(job.number, store.by_words, found))
    if isinstance(job, MemoryFetch):
        memories = store.read(job.numbers, job.asker, now_ns, job.pictures)
        return MemoryFetched(job.asker, job.number, tuple(memories.items()))
    return MemoryChecked(job.number, store.overstated(job.text, job.claims, analyzer))


def failure(job: MemoryJob) -> JobResult:
    """Return a job's result for an unreadable store; the robot then counts as silent."""
    if isinstance(job, MemorySearch):
        return MemorySearched(job.asker, RecallReply(job.number, False, (), failed=True))
    if isinstance(job, MemoryFetch):
        return MemoryFetched(job.asker, job.number, ())
    return MemoryChecked(job.number, ())
