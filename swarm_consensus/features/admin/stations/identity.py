"""The name and the key of a station."""

from __future__ import annotations

from swarm_consensus.core.base.graph.name_rules import NameKind, name_problem
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.admin.access.identity import station_keys

# Name of a station in a swarm without keys.
DEFAULT_NAME = 'station'


def station_identity(swarm: Swarm, name: str) -> tuple[str, Keys | None]:
    """
    Return the name of a station, and its keys if the swarm has keys.

    :param name: '' for the only station whose key is on this machine.
    :raises ValueError: no such station can run; the message says why.
    """
    if swarm.network.link == 'shared':
        raise ValueError(
            f'{swarm.file} needs no station: with `network: {{link: shared}}` the robots are on '
            'the ROS graph of every machine in their network'
        )
    if name and (problem := name_problem(NameKind.ROBOT, name, 'station')):
        raise ValueError(problem)
    try:
        keys = station_keys(swarm, name)
    except KeysError as error:
        raise ValueError(str(error)) from None
    name = keys.robot if keys is not None else name or DEFAULT_NAME
    if any(robot.name == name for robot in swarm.robots):
        raise ValueError(f'"{name}" is a robot; give the station another name with --as')
    return name, keys
