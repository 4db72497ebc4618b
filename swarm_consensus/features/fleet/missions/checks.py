"""Checks the code of the missions and activities that swarm.yaml names."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from importlib.util import find_spec
from pathlib import Path
import sys
from typing import Any

from swarm_consensus.core.settings.schema import YamlSchema
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values


def _mission_problems(values: Mapping[str, Any]) -> Iterator[str]:
    """Fill a registry as the node does, but without action clients."""
    if not (values['missions'] or values['activities'] or values['harmless_activities']):
        return
    # Imported late, since reading a file does not need the engine.
    from swarm_consensus.features.fleet.missions.engine.registry import (
        Registry,
        RegistryError,
        named_entry,
        search_folder,
    )
    from swarm_consensus.features.fleet.missions.node.action_types import action_of

    search_folder(values)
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


def _entries(robot: Robot) -> list[str]:
    values: Mapping[str, Any] = robot.consensus
    return [*values.get('missions', ()), *values.get('activities', ())]


def _folder(swarm: Swarm, robot: Robot) -> Values:
    return {'mission_folder': str(swarm.file.absolute().parent)} if _entries(robot) else {}


def _hidden_modules(swarm: Swarm) -> Iterator[str]:
    """Yield a warning for each module beside the file that an installed module hides."""
    if not (entries := [each for robot in swarm.robots for each in _entries(robot)]):
        return
    from swarm_consensus.features.fleet.missions.engine.registry import modules_in

    for name, file in modules_in(str(swarm.file.absolute().parent), entries).items():
        spec = (
            getattr(sys.modules[name], '__spec__', None) if name in sys.modules else find_spec(name)
        )
        if file and spec and spec.origin and Path(spec.origin).resolve() != Path(file).resolve():
            yield f"the module '{name}' is imported from {spec.origin}, not from {file}; rename it"


# A mission may call an action on the same node that runs it.
SCHEMA = YamlSchema(
    loopback=('missions',),
    code_problems=_mission_problems,
    consensus=_folder,
    owned={'mission_folder': 'the directory of swarm.yaml'},
    warnings=_hidden_modules,
)
