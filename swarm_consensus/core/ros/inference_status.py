"""
Status by which inference_node reports to consensus_node why it publishes no beliefs.

It is separate from /diagnostics, which consensus_node would receive from all robots. This module
imports no model code.
"""

from __future__ import annotations

from diagnostic_msgs.msg import DiagnosticStatus, KeyValue

from swarm_consensus.core.decide.beliefs.messages import InferenceUpdate

# Levels at which a node publishes no beliefs.
BLIND = (DiagnosticStatus.ERROR, DiagnosticStatus.STALE)
_IDLE = 'idle'


def inference_status(diagnosis: DiagnosticStatus, subject: str, idle: str = '') -> DiagnosticStatus:
    """Return the message for a diagnosis on a subject; `idle` is as in `InferenceUpdate`."""
    return DiagnosticStatus(
        level=diagnosis.level,
        name=subject,
        message=diagnosis.message,
        hardware_id=diagnosis.hardware_id,
        values=[KeyValue(key=_IDLE, value=idle)] if idle else [],
    )


def update_from_message(status: DiagnosticStatus) -> InferenceUpdate:
    """Convert a status message from inference_node to an update."""
    idle = next((pair.value for pair in status.values if pair.key == _IDLE), '')
    return InferenceUpdate(status.name, status.message if status.level in BLIND else '', idle)
