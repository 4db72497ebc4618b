"""Derives the parameters of the gateway from the rest of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.settings.names.topics import NAMES
from swarm_consensus.core.settings.schema import ParameterTable, Section, YamlSchema
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values
from swarm_consensus.features.admin.stations.station_settings import STATION_PARAMETERS

_TITLE = '`station_node` (`swarm station` and `station.launch.py` set them)'


def _gateway(swarm: Swarm, robot: Robot) -> Values:
    if swarm.network.link == 'shared':
        return {}
    from swarm_consensus.features.admin.stations.endpoints import cameras, renames

    # consensus_node gets remapping rules for the names that it uses itself.
    others = {name.key for name in NAMES if not name.ends}
    renamed = [f'{key}:{name}' for key, name in renames(swarm).items() if key in others]
    found = {'station_cameras': cameras(robot), 'station_renames': renamed}
    return {name: entries for name, entries in found.items() if entries}


def _warnings(swarm: Swarm) -> Iterator[str]:
    robots = (*swarm.robots, *swarm.guests)
    if swarm.network.link == 'shared' and any(x.consensus.get('station_topics') for x in robots):
        yield '`station_topics` has no effect with `link: shared`, where every topic leaves a robot'


SCHEMA = YamlSchema(
    tables=(ParameterTable(_TITLE, Section('station_node', '', STATION_PARAMETERS), rank=101),),
    warnings=_warnings,
    consensus=_gateway,
    owned={'station_cameras': 'inference.topic', 'station_renames': 'topics'},
)
