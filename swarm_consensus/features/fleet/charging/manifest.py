"""Manifest of charging."""

from swarm_consensus.core.base.graph.access import NameSpace, Right, Use
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import Manifest

_MANAGE = Right('manage_chargers', Use.CHANGE, 'Free a charger, or change its queue or its fault.')

MANIFEST = Manifest(
    name='charging',
    requires=('driving', 'keyvalue', 'site'),
    findings='finding_kinds',
    schema='checks:SCHEMA',
    reserved=tuple(
        ReservedName(NameSpace.KEY, f'charging/{each}/...', _MANAGE)
        for each in ('chargers', 'faults', 'robots')
    ),
)
