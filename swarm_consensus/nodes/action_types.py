"""Entries of `activities` that name a ROS action."""

from __future__ import annotations

import importlib
import re
from typing import Any

from swarm_consensus.composition.topic_names import validate_topic
from swarm_consensus.missions.registry import RegistryError

_ACTION = re.compile(r'action:([^:]+):(\w+)/action/(\w+)(?: *\{(\w+): *\$token\})?')


def action_of(entry: str, name: str, found: str) -> tuple[str, Any, str]:
    """
    Return the name and the type of the action that an entry names, and the field of its goal that
    gets the token of the activity; '': none does.

    :param entry: as it is written.
    :param name: of the activity; `found` is what follows it.
    :raises RegistryError: the type or the field is not there, or the activity has no name.
    """
    match = _ACTION.fullmatch(found)
    if match is None or not name:
        raise RegistryError(
            f"'{entry}': write <name>=action:<ROS action>:<package>/action/<Type>, and behind it "
            '{<field>: $token} where a text of the goal is to get the token'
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
        raise RegistryError(f"'{entry}': the goal has no text '{field}'; there are: {there}")
    return topic, kind, field
