"""The swarm.yaml settings for assistants: the changes that they may make."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated

from swarm_consensus.core.base.parameter import Option, SettingsGroup

# The tools that make changes, each with the argument that a grant restricts after its colon.
CHANGES: Mapping[str, str] = {
    'propose': 'subject',
    'remember': 'kind',
    'add_task': 'task',
    'cancel_task': 'task',
    'begin_mission': 'name',
    'signal_mission': 'mission',
    'start_search': 'label',
    'stop_robots': '',
}


class AssistantSettings(SettingsGroup):
    """The changes that assistants may make."""

    grants: tuple[str, ...] = ()
    """Changes that an assistant may make through `swarm mcp`: tool names, such as `stop_robots`,
    optionally restricted to a target, such as `propose:mode`. Empty: none."""
    confirm: tuple[str, ...] = ()
    """Changes that a person must approve each time (`swarm approve`), written like `grants`. A
    change in both lists needs approval."""
    confirm_timeout: Annotated[float, Option(1.0, 86_400.0, 's')] = 50.0
    """How long a change waits for approval. Many assistants abort a tool call after 60 s."""


AGENT_PARAMETERS = AssistantSettings.parameters()
