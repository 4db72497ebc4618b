"""The swarm of the soak, with limits so low that a few days reach each of them."""

from __future__ import annotations

from importlib import import_module
import sys

from swarm_testing.charging_hall import MAP

SWARM = 'months'
WORK_PLACE = 2.5, 2.0
STREAM_BYTES = 24_000
MEMORIES = 50
MODEL_BYTES = 70_000
RECORDING_BYTES = 900_000
# The stream `scans` keeps its default limit, so only its budget stops it from filling the disk.
DISK_BYTES = 16 << 20

FILE = f"""
swarm: {SWARM}
robots: 4
inference: [{{subject: sign, model: MODEL, model_name: signs}}]
site:
  map: {MAP}
  robot_radius: 0.2
  right_of_way: true
  locations: {{bench: {list(WORK_PLACE)}, pallet: [2.0, 3.0]}}
subjects:
  sign: {{labels: [stop, go], keep: 4 s}}
  door: {{labels: [stop, go], keep: 4 s, level: agreed}}
  tank: {{numbers: [height], tolerance: 0.2, keep: 4 s}}
  aisle: {{labels: [stop, go], keep: 4 s, level: fused}}
streams:
  orders: {{copies: 2, acks: 2}}
  prices: {{compacted: true}}
  scans: {{topic: scan}}
schedules:
  round: {{every: 10 s, at: bench}}
consensus:
  tick: 0.2
  heartbeat_ticks: 3
  election_ticks: 10
  presence_period: 2.5
  peer_timeout: 10
  probe_period: 2.5
  probe_timeout: 1
  status_period: 2
  tasks_renew_period: 4
  tasks_duty: 15
  tasks_compare_period: 5
  memory: true
  objects: true
  missions: ['{__package__}.work:fetch', '{__package__}.work:patrol']
  memory_bytes_max: 1000000
  shared_bytes_max: 100000
  snapshot_entries: 100
  snapshot_log_bytes: 20000
  trailing_entries: 20
"""

# The limits that are no settings, by module.
CONSTANTS = {
    'core.decide.values.ledger': {'HISTORY_MAX': 20},
    'core.log.raft_settings': {'STATE_BYTES_MAX': 40_000, 'SNAPSHOT_BYTES_MAX': 80_000},
    'core.log.state.deduplication': {'CACHED_MAX': 10},
    'core.log.state.seen_ids': {'BUCKETS': (1, 1, 1), 'BUCKET_GROUPS_MAX': 4},
    'core.log.state.sessions': {'SESSIONS_MAX': 8},
    'features.admin.access.history.key_history': {'KEY_CHANGES_MAX': 12},
    'features.admin.backup.files': {'RESERVE_BYTES': 1 << 20},
    'features.agreed.protocol.census': {'SHARDS': 2},
    'features.agreed.protocol.messages': {'RECENT_MAX': 3},
    'features.event_log.protocol.producers': {'PRODUCERS_MAX': 2},
    'features.event_log.store.worker': {'RETAIN_S': 10.0},
    'features.fleet.dispatch.protocol.journal': {'EVENTS_MAX': 40},
    'features.fleet.dispatch.protocol.table': {'PRUNE_EVERY': 3},
    'features.fleet.missions.protocol.bounds': {'CLOSED_MAX': 5, 'HISTORY_EVENTS_ADVISED': 20},
    'features.fleet.schedules.runtime': {'PATIENCE_NS': 2_000_000_000},
    'features.fleet.search.protocol.table': {'SEARCHES_MAX': 2, 'QUESTIONS_MAX': 2},
    'features.fleet.search.scouting.planning': {'QUIET_MS': 1000},
    'features.fleet.tasks.protocol.book': {'ENDED_MAX': 10},
    'features.keyvalue.protocol.watch': {'EVENTS_MAX': 20},
    'features.mapping.objects.map.identities': {'REMEMBERED_MAX': 10},
    'features.mapping.recall.store.worker': {'FORGET_S': 10.0},
    'features.models.chunks': {'YOUNG_S': 10.0},
    'features.models.runtime.feature': {'PERIOD_NS': 5_000_000_000},
    'features.rollout.runtime': {'TRIAL_MIN_NS': 500_000_000},
    'features.rollout.store': {'UPLOAD_PAUSE_S': 10.0, 'CHUNK_BYTES_PER_MODEL': 4 * MODEL_BYTES},
    'features.shared_state.protocol.settlement': {'RETIRED_MAX': 6},
    'features.shared_state.runtime.requests': {'REMEMBERED_MAX': 16},
    'features.shared_state.runtime.standby': {'REQUESTS_MAX': 96, 'LOOK_DIGESTS': 4},
    'features.stop.protocol.releases': {'ENDED_MAX': 4},
    'features.tuning.protocol': {'UNDO_STEPS_MAX': 3},
}


def lower_limits() -> None:
    """Set `CONSTANTS`, also in the modules that have imported them already."""
    for name, constants in CONSTANTS.items():
        owner = import_module(f'swarm_consensus.{name}')
        for constant, low in constants.items():
            default = getattr(owner, constant)
            for each, module in list(sys.modules.items()):
                if each.startswith('swarm_consensus.') and vars(module).get(constant) is default:
                    setattr(module, constant, low)
