"""Manifest of the shift's figures."""

from swarm_consensus.core.base.graph.access import WRITE_HISTORY, NameSpace
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(
    name='shift',
    requires=('keyvalue', 'site'),
    reserved=(ReservedName(NameSpace.KEY, 'shift_log/...', WRITE_HISTORY),),
)
