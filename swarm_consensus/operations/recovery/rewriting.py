"""The changes that `swarm recover` makes to a storage. Each is atomic."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.base.records import INDEX_GAP, RECORDS_LOST_KEY, Record
from swarm_consensus.core.log.founding import TERM_GAP, found_generation
from swarm_consensus.core.log.raft.entry import EntryKind
from swarm_consensus.core.log.state.commands import COMMANDS, AnyCommand, is_skipped
from swarm_consensus.core.log.state.snapshots import SnapshotError, restore_state
from swarm_consensus.core.log.state.storage_format import STORAGE_FORMAT, ApplyRules
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.storage.generation import (
    Generation,
    GenerationRecord,
    GenerationStatus,
    stored_generation,
)
from swarm_consensus.core.storage.port import Recovered, Storage
from swarm_consensus.core.storage.recovery import StorageLocation
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.operations.recovery.plan import RecoveryError, RecoveryPlan

# A joining robot stays bound by what it said in agreements, and keeps the changes of keys, its
# stops and its load. Its shared state goes, since it may have that from the old generation alone.
_FEATURES_KEPT = ('agreed', 'access', 'stop', 'tasks')


def recover(
    storage: Storage, stored: Recovered, plan: RecoveryPlan, added: Sequence[Record] = ()
) -> None:
    """
    Apply the whole log, and make its state the beginning of a new generation.

    :param added: records that the robot lacks.
    :raises RecoveryError: this release cannot do that; the storage is unchanged.
    """
    state = _final_state(stored)
    kept = stored_generation(stored.records)
    if kept.apart:
        # Start above the generation that fenced this robot, too.
        entries = max(0, kept.generation.last_index - state.index) + INDEX_GAP
        state.skip_entries(entries, max(0, kept.generation.last_term - state.term) + TERM_GAP)
    try:
        found_generation(storage, state, plan.generation, plan.membership, added)
    except ValueError as error:
        raise RecoveryError(str(error)) from None


def _final_state(stored: Recovered) -> FleetState:
    state = FleetState()
    if stored.snapshot is not None and stored.snapshot.mark.index:
        try:
            restore_state(state, stored.snapshot.data)
        except SnapshotError as error:
            raise RecoveryError(str(error)) from None
    for entry in stored.entries:
        command = _command(entry.data, state.rules) if entry.kind is EntryKind.COMMAND else None
        state.apply(entry.index, entry.term, entry.data, command)
    if state.format > STORAGE_FORMAT:
        raise RecoveryError(f'the log uses format {state.format}: recover it with a newer release')
    return state


def _command(data: bytes, rules: ApplyRules) -> AnyCommand | None:
    """Decode a command; return None for one that every robot skips (`LogDecoder`)."""
    try:
        command = COMMANDS.decode(data)
    except MalformedError:
        return None
    return None if is_skipped(command, rules) else command


def join(
    place: StorageLocation,
    robot: str,
    stored: Recovered | None,
    generation: Generation,
    now_ms: int,
    added: Sequence[Record] = (),
) -> str:
    """
    Set a robot's storage aside, so that it joins a generation without a log.

    :param stored: the content of the storage; None if there is none.
    :param added: records that the robot lacks.
    :returns: where the old files are.
    """
    stored = stored or Recovered(records_lost=True)
    features = (each for each in manifests() if each.name in _FEATURES_KEPT)
    records = [record for each in features for record in each.own_records(stored.records)]
    records += added
    if stored.records_lost:
        records.append(Record(RECORDS_LOST_KEY, b''))
    records.append(GenerationRecord(generation, GenerationStatus.JOINING).record())
    incarnation = max(stored.incarnation + 1, now_ms)
    return place.renew(incarnation, f'{robot}:{incarnation}', records)
