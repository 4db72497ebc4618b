"""
Status by which inference_node reports to consensus_node why it publishes no beliefs.

It is separate from /diagnostics, which consensus_node would receive from all robots. This module
imports no model code.
"""

from __future__ import annotations

from diagnostic_msgs.msg import DiagnosticStatus

from swarm_consensus.core.decide.beliefs.messages import InferenceUpdate

# Levels at which a node publishes no beliefs.
BLIND = (DiagnosticStatus.ERROR, DiagnosticStatus.STALE)


def inference_status(diagnosis: DiagnosticStatus, subject: str) -> DiagnosticStatus:
    """Return the status message for a diagnosis, with the subject as its name."""
    return DiagnosticStatus(
        level=diagnosis.level,
        name=subject,
        message=diagnosis.message,
        hardware_id=diagnosis.hardware_id,
    )


def update_from_message(status: DiagnosticStatus) -> InferenceUpdate:
    """Convert a status message from inference_node to an update."""
    return InferenceUpdate(status.name, status.message if status.level in BLIND else '')
