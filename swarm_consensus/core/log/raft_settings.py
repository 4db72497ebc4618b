"""Derives the Raft configuration from a robot's settings."""

from __future__ import annotations

from dataclasses import replace

from swarm_consensus.core.base.bounds import COMMAND_OVERHEAD_BYTES
from swarm_consensus.core.log.raft.config import RaftConfig
from swarm_consensus.core.loop.values.config import RuntimeConfig

# Bytes of a frame reserved in addition to the entries of an append.
FRAME_OVERHEAD_BYTES = 1_000
# Maximum size of a snapshot sent to a lagging robot; it is held entirely in memory.
SNAPSHOT_BYTES_MAX = 256 << 20
# Size of the state from which additions are refused. The rest is a reserve for work in progress.
STATE_BYTES_MAX = 128 << 20
# Limits under a byte budget: appends and snapshot chunks per second; uncommitted data in ms of
# budget, which bounds a proposal's wait; and in-flight appends per robot.
BUDGET_APPENDS_A_SECOND = 20
BUDGET_PIECES_A_SECOND = 20
BUDGET_UNCOMMITTED_MS = 500
BUDGET_INFLIGHT_APPENDS = 16
PIECE_BYTES_MIN = 1_000
# A robot that bootstraps the log first listens for an older one, for 1/FOUNDING_PART of an election
# timeout.
FOUNDING_PART = 3
# One tick for the probe after a roaming gap, and one for its response.
GRACE_TICKS = 2


def raft_config(config: RuntimeConfig) -> RaftConfig:
    """Return the Raft configuration."""
    settings = _raft_config(config)
    rate = config.rate_per_peer
    if not rate:
        return settings
    return replace(
        settings,
        append_target_bytes=min(
            settings.append_bytes_max, max(PIECE_BYTES_MIN, rate // BUDGET_APPENDS_A_SECOND)
        ),
        inflight_appends_max=BUDGET_INFLIGHT_APPENDS,
        snapshot_chunk_bytes=min(
            settings.snapshot_chunk_bytes, max(PIECE_BYTES_MIN, rate // BUDGET_PIECES_A_SECOND)
        ),
        uncommitted_bytes_max=min(
            settings.uncommitted_bytes_max, rate * BUDGET_UNCOMMITTED_MS // 1000
        ),
    )


def _raft_config(config: RuntimeConfig) -> RaftConfig:
    return RaftConfig(
        robot=config.robot,
        voters=config.robots,
        election_ticks=config.election_ticks,
        heartbeat_ticks=config.heartbeat_ticks,
        append_bytes_max=config.frame_bytes_max - FRAME_OVERHEAD_BYTES,
        # The other half is for the membership, which each snapshot chunk includes.
        snapshot_chunk_bytes=config.frame_bytes_max // 2,
        entry_bytes_max=config.value_bytes_max + COMMAND_OVERHEAD_BYTES,
        proposal_ticks=max(1, config.proposal_timeout_ns // config.tick_ns),
        robots=config.robots,
        priority=config.priority,
        voters_max=config.voters_max,
        replace_ticks=config.replace_ns // config.tick_ns,
        clock_drift_percent=config.clock_drift_percent,
        trailing_entries=config.trailing_entries,
        snapshot_bytes_max=SNAPSHOT_BYTES_MAX,
        # A guest never bootstraps the log, so it need not wait.
        founding_ticks=0 if config.guest else config.election_ticks // FOUNDING_PART,
        grace_ticks=min(GRACE_TICKS, config.election_ticks // 10) if config.loss_repair else 0,
    )
