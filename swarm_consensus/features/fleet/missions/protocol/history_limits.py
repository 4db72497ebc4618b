"""When a mission is advised to continue as new, and when its history makes it fail."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.features.fleet.missions.protocol import bounds
from swarm_consensus.features.fleet.missions.protocol.events import ContinueAdvised, event_bytes
from swarm_consensus.features.fleet.missions.protocol.rows import MissionRow


def advice_for(row: MissionRow, running: int, running_bytes: int) -> ContinueAdvised | None:
    """Return the advice that is due, given the number and the size of all running missions."""
    if row.advised_size:
        return None
    if row.size >= bounds.HISTORY_BYTES_ADVISED:
        return ContinueAdvised(all_missions=False)
    # The input does not count, because the next run would begin with as much.
    if running_bytes > bounds.MISSIONS_BYTES_ADVISED and (
        row.size - event_bytes(row.history[0].event) > bounds.MISSIONS_BYTES_SHARED // running
    ):
        return ContinueAdvised(all_missions=True)
    return None


def own_excess(row: MissionRow) -> str:
    """Return why a history exceeds the limits of one run, or ''."""
    events = len(row.history)
    if events <= bounds.HISTORY_EVENTS_LIMIT and row.size <= bounds.HISTORY_BYTES_LIMIT:
        return ''
    return (
        f'the history of this run has {events} events and {row.size} bytes, at most '
        f'{bounds.HISTORY_EVENTS_LIMIT} and {bounds.HISTORY_BYTES_LIMIT} are kept; call '
        'mission.continue_as_new as soon as mission.continue_advised'
    )


def common_excess(running_bytes: int) -> str:
    """Return why the running missions together exceed their limit, or ''."""
    if running_bytes <= bounds.MISSIONS_BYTES_MAX + bounds.MISSIONS_BYTES_SPARE:
        return ''
    return (
        f'all missions together have {running_bytes} bytes, of {bounds.MISSIONS_BYTES_MAX}; '
        'let long ones continue_as_new, and pass the names of large data, not the data'
    )


def first_to_fail(running: Iterable[MissionRow]) -> MissionRow:
    """Return the mission that has grown most since it was advised, or else the largest."""
    return max(
        running,
        key=lambda row: (row.advised_size and row.size - row.advised_size, row.size, row.begun),
    )
