"""Audits an operator's change, also if it is a local ROS call, which bypasses the gateway."""

from __future__ import annotations

from collections.abc import Mapping
import json

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.node.node_part import PartContext

# The caller chooses the texts, so a record keeps only this many characters of each.
_TEXT_MAX = 128


def audit_change(
    context: PartContext, request: str, arguments: Mapping[str, object], status: Status
) -> None:
    """Write a change that was not refused to the node's log, and to the stream `audit`."""
    if status is Status.REFUSED:
        return
    logger = context.node.get_logger()

    def written(problem: str) -> None:
        if problem:
            logger.error(f'the audit record of {request} may be lost: {problem}')

    kept = {name: x[:_TEXT_MAX] if isinstance(x, str) else x for name, x in arguments.items()}
    outcome = {'status': status.name.lower()}
    record = json.dumps({'request': request, 'arguments': kept, 'outcome': outcome})
    logger.info(record)
    for write in context.audit:
        write(record.encode(), written)
