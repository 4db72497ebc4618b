"""Manifest of the stations."""

from swarm_consensus.core.manifest import (
    Executable,
    Manifest,
    MessageKind,
    NodeSettings,
    Part,
    RuntimePart,
)
from swarm_consensus.core.radio.wire.frame import TrafficClass

STATION_NODE = 'station_node'

MANIFEST = Manifest(
    name='stations',
    requires=('access',),
    executables=(Executable(STATION_NODE, 'node.station_node'),),
    consensus_settings=NodeSettings('settings:GatewaySettings'),
    part=Part(
        'node.gateway.part:Gateway',
        enabled_if=lambda values: values['network.link'] != 'shared',
        validator='endpoints:gateway_endpoints',
        replay='settings:replay_arguments',
    ),
    schema='checks:SCHEMA',
    runtime=(
        RuntimePart(
            'runtime.feature:StationsFeature',
            order=900,
            requests_at_boot=('messages:CallItem', 'messages:EndCall'),
            # `RobotRuntime(stations=True)` accepts calls; the gateway must then answer them.
            needed=lambda core: bool(core.arguments.get('stations')),
            on_demand=False,
            arguments=('stations',),
        ),
    ),
    messages=(
        MessageKind(91, 'protocol.messages:SessionRequest', TrafficClass.ELECTION),
        MessageKind(92, 'protocol.messages:SessionOffer', TrafficClass.ELECTION),
        MessageKind(93, 'protocol.messages:SessionData', TrafficClass.BULK),
        MessageKind(94, 'protocol.messages:SessionEnd', TrafficClass.ELECTION),
        MessageKind(95, 'protocol.messages:KeyRejected', TrafficClass.ELECTION),
    ),
)
