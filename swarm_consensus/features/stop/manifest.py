"""Manifest of the fleet stop."""

from swarm_consensus.core.manifest import (
    ClientAttribute,
    CommandKind,
    Manifest,
    MessageKind,
    Part,
    RecordKind,
    Verb,
)
from swarm_consensus.core.transport.frame import TrafficClass

MANIFEST = Manifest(
    name='stop',
    messages=(
        MessageKind(80, 'protocol.messages:StopNews', TrafficClass.ELECTION, format=7),
        MessageKind(81, 'protocol.messages:HoldNews', TrafficClass.ELECTION, format=13),
    ),
    commands=(CommandKind(16, 'protocol.releases:StopReleases', format=7),),
    records=(RecordKind('stops', 1, 'runtime.records:KeptStops'),),
    verbs=(Verb('stop', 'cli'),),
    client=ClientAttribute('fleet', 'client:Fleet', 'client:AsyncioFleet'),
    part=Part('node.services:StopServices'),
)
