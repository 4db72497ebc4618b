"""Mission code in a recording's settings; needs no ROS."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from swarm_consensus.features.fleet.missions.engine.registry import (
    Registry,
    named_entry,
    search_folder,
)

# Recorded in addition to the parameters: a code fingerprint per mission, which a replay reruns, and
# the activity names. Activities are not rerun; their results are recorded.
CODES = 'mission_codes'
ACTIVITIES = 'activity_names'


def code_of(registry: Registry | None) -> dict[str, Any]:
    """Return the mission fingerprints and activity names to record, as plain data."""
    if registry is None:
        return {}
    return {
        CODES: {
            name: code.fingerprint
            for name in registry.missions
            if (code := registry.mission(name)) is not None
        },
        ACTIVITIES: list(registry.activities),
    }


def registry_from(settings: Mapping[str, Any]) -> Registry:
    """
    Rebuild a recorded robot's registry, with stubs for its activities.

    :raises ValueError: a mission's code is missing or differs from the recorded code.
    """
    search_folder(settings)
    registry = Registry()
    for entry in settings['missions']:
        name, found = named_entry(entry)
        registry.add_mission(found, name)
    codes = settings.get(CODES, {})
    for name in registry.missions:
        code = registry.mission(name)
        if code is not None and code.fingerprint != codes.get(name):
            raise ValueError(
                f"mission '{name}' differs from the recorded code, or the Python version differs; "
                'put the code that ran then on PYTHONPATH'
            )
    for name in settings.get(ACTIVITIES, ()):
        registry.add_activity(_not_run, name)
    return registry


def replay_arguments(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return the `RobotRuntime` arguments of a recorded robot."""
    return {'missions': registry_from(settings)}


def _not_run(context: object, given: object) -> object:
    raise AssertionError('a replay runs no activities')
