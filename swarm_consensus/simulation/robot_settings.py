"""
Robot settings from swarm.yaml, for swarms that run in one process without nodes.

The launch parameters (`compose`) pass the same checks as in the node. This module does not need
ROS.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.ros.node.consensus_settings import robot_from
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.settings.exposure import missing_keys
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.fleet.missions.engine.registry import (
    Registry,
    RegistryError,
    named_entry,
    search_folder,
)

# Prefix of activities that are ROS actions (docs/missions.md).
ACTION = 'action:'


@value
class RobotSettings:
    """
    Arguments for creating one robot's runtime.

    :param keys: the robot's keys; None if the swarm uses none.
    :param missions: the robot's mission and activity code.
    """

    config: RuntimeConfig
    keys: Keys | None
    missions: Registry


def settings_of(swarm: Swarm, *, with_missions: bool = True) -> tuple[RobotSettings, ...]:
    """
    Return the settings of all robots and guests of a swarm, in order.

    :param with_missions: whether to import the code of their missions and activities.
    :raises ValueError: the settings are inconsistent or need ROS; the message explains the fix.
    :raises KeysError: the keys are unusable.
    """
    if missing_keys(swarm):
        # A simulation reaches no host, so it need not wait for `swarm keys`.
        swarm = replace(swarm, keys_folder='')
    return tuple(
        _robot(spec.parameters, with_missions)
        for spec in compose(swarm)
        if spec.executable == CONSENSUS_NODE
    )


def resized(swarm: Swarm, robots: int) -> Swarm:
    """
    Resize a swarm by truncating its robot list or copying its last robot.

    :raises ValueError: `robots` is less than 1.
    """
    if robots < 1:
        raise ValueError(f'a swarm has at least 1 robot, not {robots}')
    members = list(swarm.robots[:robots])
    taken = {robot.name for robot in swarm.robots}
    number = len(swarm.robots)
    while len(members) < robots:
        number += 1
        name = f'robot_{number}'
        if name not in taken:
            members.append(replace(swarm.robots[-1], name=name, namespace=f'/{name}'))
    return replace(swarm, robots=tuple(members))


def _robot(given: Mapping[str, Any], with_missions: bool) -> RobotSettings:
    values = with_defaults(given)
    config, keys = robot_from(values)
    return RobotSettings(config, keys, _registry(values) if with_missions else Registry())


def _registry(values: Mapping[str, Any]) -> Registry:
    search_folder(values)
    registry = Registry()
    for entry in values['missions']:
        name, found = named_entry(str(entry))
        registry.add_mission(found, name)
    for entry in values['activities']:
        name, found = named_entry(str(entry))
        if found.startswith(ACTION):
            raise RegistryError(
                f"activity '{entry}' is a ROS action, and robots in one process have no ROS: "
                'leave it out, or run the swarm with `swarm up`'
            )
        registry.add_activity(found, name)
    registry.check_harmless(values['harmless_activities'])
    return registry
