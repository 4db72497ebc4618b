"""Manifest of backups."""

from swarm_consensus.core.base.graph.access import Right, Use, offer
from swarm_consensus.core.base.graph.name import service
from swarm_consensus.core.manifest import Manifest, Part, RuntimePart

_RIGHT = Right(
    'back_up', Use.PRIVATE, 'Read all stored data, private memories, and the frames between robots.'
)

MANIFEST = Manifest(
    name='backup',
    runtime=(RuntimePart('runtime:BackupFeature', requests=('messages:BackupRequest',)),),
    part=Part('node.interface:BackupInterface'),
    names=(service('backup', 'Backup', 'Read the data for a backup.', stations=offer(_RIGHT)),),
)
