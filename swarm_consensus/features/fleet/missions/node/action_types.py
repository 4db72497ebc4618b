"""Entries of `activities` that name a ROS action."""

from __future__ import annotations

import importlib
import re
from typing import Any

from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.features.fleet.missions.engine.registry import RegistryError

_ACTION = re.compile(r'action:([^:]+):(\w+)/action/(\w+)(?: *\{(\w+): *\$token\})?')


def action_of(entry: str, name: str, found: str) -> tuple[str, Any, str]:
    """
    Parse an entry into the action's name, its type and the goal field that receives the activity's
    token ('' if there is none).

    :param entry: the full entry, for error messages.
    :param name: name of the activity; `found` is the rest of the entry.
    :raises RegistryError: the type or the field does not exist, or the activity has no name.
    """
    match = _ACTION.fullmatch(found)
    if match is None or not name:
        raise RegistryError(
            f"'{entry}': write <name>=action:<ROS action>:<package>/action/<Type>, optionally "
            'followed by {<field>: $token} to put the token into a string field of the goal'
        )
    topic, package, type_name, field = match.groups(default='')
    try:
        validate_topic(f"'{entry}'", topic)
    except ValueError as error:
        raise RegistryError(str(error)) from None
    try:
        kind = getattr(importlib.import_module(f'{package}.action'), type_name)
    except (ImportError, AttributeError) as error:
        raise RegistryError(
            f"'{entry}': there is no type {package}/action/{type_name} here: {error}"
        ) from None
    texts = [each for each, of in kind.Goal.get_fields_and_field_types().items() if of == 'string']
    if field and field not in texts:
        there = ', '.join(texts) or 'none'
        raise RegistryError(
            f"'{entry}': the goal has no string field '{field}'; there are: {there}"
        )
    return topic, kind, field
