"""The section `streams` of swarm.yaml."""

from __future__ import annotations

from swarm_consensus.core.settings.schema import NamedSection, ParameterTable, YamlSchema
from swarm_consensus.features.event_log.settings import STREAM_PARAMETERS, stream_parameter_name

STREAM = NamedSection(
    'streams',
    'Streams of the event log, which each robot keeps on its disk.',
    STREAM_PARAMETERS,
    listed_in='streams',
    parameter_name=stream_parameter_name,
    example='events',
    rank=70,
)
_TABLE = ParameterTable(
    'Streams (`streams.<name>`; in the node `stream.<name>.<key>`)',
    STREAM,
    '[event-log.md](event-log.md) explains them.',
    rank=40,
)
SCHEMA = YamlSchema(sections=(STREAM,), tables=(_TABLE,))
