"""Task settings built from the ROS parameters of consensus_node."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from swarm_consensus.core.decisions.entry_point import load_scoring
from swarm_consensus.core.decisions.rule_names import is_entry_point
from swarm_consensus.core.ros.same_fields import from_parameters, nanoseconds
from swarm_consensus.features.tasks.protocol.allocation.scoring import (
    RuleScoring,
    Scoring,
    ScoringSetting,
    UserPathScoring,
)
from swarm_consensus.features.tasks.runtime.config import TaskSettings


def task_settings_from(values: Mapping[str, Any]) -> TaskSettings:
    """
    Return the settings for tasks.

    :raises ValueError: a parameter is invalid; the message names it and explains the fix.
    """
    try:
        # All other fields have the names of their parameters.
        return from_parameters(
            TaskSettings,
            values,
            'tasks_',
            scoring=_scoring(values),
            renew_ns=nanoseconds(values['tasks_renew_period']),
            stop_ns=nanoseconds(values['tasks_stop_time']),
            rebid_ns=nanoseconds(values['tasks_rebid_period']),
            compare_ns=nanoseconds(values['tasks_compare_period']),
            relay_ns=nanoseconds(values['tasks_relay_window']),
            leave_ns=nanoseconds(values['tasks_leave_time']),
        )
    except ValueError as error:
        raise ValueError(f'tasks: {error}') from None


def _scoring(values: Mapping[str, Any]) -> Scoring:
    name = str(values['tasks_scoring'])
    if is_entry_point(name):
        try:
            return UserPathScoring(name, load_scoring(name))
        except ValueError as error:
            raise ValueError(f'tasks_scoring {error}') from None
    return RuleScoring(ScoringSetting(name, values['tasks_discount'], values['tasks_cost_per_m']))
