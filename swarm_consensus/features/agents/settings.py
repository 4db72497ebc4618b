"""The swarm.yaml settings for assistants: the changes that they may make."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated

from swarm_consensus.core.settings.parameter import Option, SettingsGroup

# The tools that make changes, each with the argument that a grant restricts after its colon.
CHANGES: Mapping[str, str] = {
    'propose': 'subject',
    'remember': 'kind',
    'add_task': 'task',
    'cancel_task': 'task',
    'begin_mission': 'name',
    'signal_mission': 'mission',
    'stop_robots': '',
}


class AssistantSettings(SettingsGroup):
    """The changes that assistants may make."""

    grants: tuple[str, ...] = ()
    """Changes that an assistant may make through `swarm mcp`: names of tools, such as
    `stop_robots`, or with what they may change, such as `propose:mode`. Empty: none."""
    confirm: tuple[str, ...] = ()
    """Changes that an assistant may make if a person says yes each time (`swarm approve`), named
    like `grants`. Those that both name wait for the yes, too."""
    confirm_timeout: Annotated[float, Option(1.0, 86_400.0, 's')] = 50.0
    """How long a change waits for the yes. Many assistants give up on a tool after 60 s."""


AGENT_PARAMETERS = AssistantSettings.parameters()
