"""The specification of view_node, and its table of parameters."""

from __future__ import annotations

from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.settings.compose import swarm_node
from swarm_consensus.core.settings.schema import ParameterTable, YamlSchema
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.views.manifest import VIEW_NODE
from swarm_consensus.views.settings import VIEW_PARAMETERS

_TITLE = '`view_node` (by itself, or with `view:=true` and `swarm up --view`)'
SCHEMA = YamlSchema(tables=(ParameterTable(_TITLE, VIEW_PARAMETERS, rank=100),))


def compose_view(swarm: Swarm, *, use_sim_time: bool = False) -> NodeSpec:
    """Return the visualization node; one is enough for the whole swarm."""
    clock = {'use_sim_time': True} if use_sim_time else {}
    floor = {'site_map': swarm.site['map']} if swarm.site.get('map') else {}
    return swarm_node(swarm, VIEW_NODE, {**clock, **floor, 'swarm': swarm.name})
