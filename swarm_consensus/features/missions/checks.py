"""Checks the code of the missions and activities that swarm.yaml names."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from importlib.util import find_spec
from typing import Any

from swarm_consensus.core.settings.schema import YamlSchema


def _mission_problems(values: Mapping[str, Any]) -> Iterator[str]:
    """Fill a registry as the node does, but without action clients."""
    if not (values['missions'] or values['activities'] or values['harmless_activities']):
        return
    # Imported late, since reading a file does not need the engine.
    from swarm_consensus.features.missions.engine.registry import (
        Registry,
        RegistryError,
        named_entry,
    )
    from swarm_consensus.features.missions.node.action_types import action_of

    registry = Registry()
    for entry in values['missions']:
        name, found = named_entry(entry)
        try:
            registry.add_mission(found, name)
        except RegistryError as error:
            yield f'missions: {error}'
    for entry in values['activities']:
        name, found = named_entry(entry)
        try:
            if not found.startswith('action:'):
                registry.add_activity(found, name)
                continue
            # Action types exist only where ROS is installed.
            if find_spec('rclpy') is not None:
                action_of(entry, name, found)
            registry.add_activity(lambda context, given: None, name)
        except RegistryError as error:
            yield f'activities: {error}'
    try:
        registry.check_harmless(values['harmless_activities'])
    except RegistryError as error:
        yield str(error)


# A mission may call an action on the same node that runs it.
SCHEMA = YamlSchema(loopback=('missions',), code_problems=_mission_problems)
