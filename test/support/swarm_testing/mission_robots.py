"""Parameters of robots that load `mission_code`, and helpers that wait for their missions."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from swarm_consensus.client import AsyncioSwarmClient, MissionList
from swarm_testing.polling import until

CODE = 'swarm_testing.mission_code'
# Parameters for robots that are killed and replaced while a client waits.
PARAMETERS: Mapping[str, Any] = {
    'missions': [f'{CODE}:ten_steps', f'again={CODE}:until_told', f'{CODE}:decide', f'{CODE}:work'],
    'activities': [
        f'{CODE}:step',
        'ask=action:decide:swarm_consensus/action/Decide',
        'work=action:work:swarm_consensus/action/RunMission',
        'once=action:work:swarm_consensus/action/RunMission {input: $token}',
    ],
    'mission_lease': 1.5,
    'peer_timeout': 1.0,
}


async def ended(client: AsyncioSwarmClient, mission: str) -> MissionList:
    """Wait until a mission ends, and return it with its history."""
    return await until(
        lambda: client.mission(mission),
        lambda found: found.missions and found.missions[0].status.closed,
    )


async def begun(client: AsyncioSwarmClient, *arguments: Any, **more: Any) -> None:
    """Start a mission as soon as there is a leader."""
    await until(
        lambda: client.begin_mission(*arguments, request_id=f'begin {arguments[0]}', **more),
        lambda change: change.done,
    )
