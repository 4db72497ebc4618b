"""Creates the service `backup`, and loads its behaviour at the first request."""

from __future__ import annotations

from pathlib import Path
import shutil
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.ros.node.node_part import LazyPart, PartContext
from swarm_consensus.srv import Backup

if TYPE_CHECKING:
    from swarm_consensus.features.admin.backup.node.services import BackupServices

STAGING_DIRECTORY = '.backup'


class BackupInterface(LazyPart['BackupServices']):
    """Node part that offers backups."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._serve(Backup, 'backup', self._forward(lambda part: part.on_request))

    def create(self) -> BackupServices:
        """Import and create the service."""
        from swarm_consensus.features.admin.backup.node.services import BackupServices

        return BackupServices(self._context, STAGING_DIRECTORY)

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Remove the files of a backup that a crash interrupted."""
        shutil.rmtree(folder / STAGING_DIRECTORY, ignore_errors=True)
        return super().runtime_arguments(folder, incarnation)
