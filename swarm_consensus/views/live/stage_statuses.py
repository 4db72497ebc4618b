"""Reads the diagnostic statuses of detection, places and tracks."""

from __future__ import annotations

from diagnostic_msgs.msg import DiagnosticStatus

from swarm_consensus.views.detectors import STAGES, StageStatus


def stage_status(status: DiagnosticStatus) -> StageStatus | None:
    """Parse a diagnostic status; return None if it is not from a perception stage."""
    node, _, stage = status.name.partition(': ')
    if stage not in STAGES:
        return None
    values = {pair.key: pair.value for pair in status.values}
    return StageStatus(
        f'/{node}', stage, status.hardware_id, status.level[0], status.message, values
    )
