"""The boot at which a robot leaves its log for a new generation."""

from __future__ import annotations

from swarm_consensus.core.base.records import GENERATION_KEY, RECORDS_LOST_KEY, Record
from swarm_consensus.core.storage.generation import (
    GenerationRecord,
    GenerationStatus,
    stored_generation,
)
from swarm_consensus.core.storage.port import Recovered


def records_to_follow(recovered: Recovered) -> tuple[Record, ...]:
    """
    Return the records of the storage that must replace this one, or () if it stays.

    A follower keeps all that is not in the log: shared state, stops, keys and agreements.
    """
    kept = stored_generation(recovered.records)
    if kept.status is not GenerationStatus.FOLLOWING:
        return ()
    return (
        *(record for record in recovered.records if record.key != GENERATION_KEY),
        *([Record(RECORDS_LOST_KEY, b'')] if recovered.records_lost else []),
        GenerationRecord(kept.generation).record(),
    )
