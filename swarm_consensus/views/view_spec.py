"""The specification of view_node, and the part of swarm.yaml for the nodes of the views."""

from __future__ import annotations

from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.ros.processes.compose import swarm_node
from swarm_consensus.core.settings.schema import ParameterTable, Section, YamlSchema
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.views.http.checks import HTTP, HTTP_TABLE, http_summary, http_warnings
from swarm_consensus.views.manifest import VIEW_NODE
from swarm_consensus.views.settings import VIEW_PARAMETERS

_TITLE = '`view_node` (by itself, or with `view:=true` and `swarm up --view`)'
_TABLE = ParameterTable(_TITLE, Section('view_node', '', VIEW_PARAMETERS), rank=100)
SCHEMA = YamlSchema(
    sections=(HTTP,), tables=(_TABLE, HTTP_TABLE), warnings=http_warnings, summary=http_summary
)


def compose_view(swarm: Swarm, *, use_sim_time: bool = False) -> NodeSpec:
    """Return the visualization node; one is enough for the whole swarm."""
    clock = {'use_sim_time': True} if use_sim_time else {}
    floor = {'site_map': swarm.site['map']} if swarm.site.get('map') else {}
    return swarm_node(swarm, VIEW_NODE, {**clock, **floor, 'swarm': swarm.name})
