"""The battery level and the reason for a pause that a worker reports."""

from __future__ import annotations

import math

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import ID_CHARACTERS_MAX
from swarm_consensus.features.fleet.tasks.protocol.explanations import UNKNOWN
from swarm_consensus.features.fleet.tasks.protocol.operations import REASON_CHARACTERS_MAX
from swarm_consensus.msg import WorkerCondition

# A full battery may read slightly above 1.
BATTERY_MAX = 1.1


@value
class DutyReason:
    """
    Why a worker is paused or off duty.

    :param code: a word for programs and short displays, such as `battery`.
    :param text: the same for people; a task that is handed back gets it as its reason.
    """

    code: str
    text: str


def condition_message(battery: float | None, why: object) -> WorkerCondition:
    """
    Return the message for a battery level and a reason; only a string or `DutyReason` is one.

    :raises ValueError: the battery level is out of range.
    """
    if battery is None or math.isnan(battery):
        battery = UNKNOWN
    elif not 0.0 <= battery <= BATTERY_MAX:
        raise ValueError(f'battery is {battery}; give a fraction from 0 to 1, or None')
    if not isinstance(why, DutyReason):
        why = DutyReason('', why if isinstance(why, str) else '')
    return WorkerCondition(
        battery=min(float(battery), 1.0),
        code=_valid(why.code)[:ID_CHARACTERS_MAX],
        reason=_valid(why.text)[:REASON_CHARACTERS_MAX],
    )


def _valid(text: str) -> str:
    """Replace what ROS cannot carry, so that an odd error text does not end the worker."""
    return text.encode(errors='replace').decode().replace('\0', '?')
