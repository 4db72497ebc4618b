"""The ROS entities of the rollout. Their handlers are loaded on first use."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

from std_msgs.msg import String

from swarm_consensus.core.ros.node.node_part import LazyPart, PartContext
from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.features.rollout.manifest import DIRECTORY
from swarm_consensus.srv import ChangeModel, ListModels

if TYPE_CHECKING:
    from swarm_consensus.features.rollout.node.services import RolloutServices

STATUS_DEPTH = 32


class RolloutInterface(LazyPart['RolloutServices']):
    """Node part that offers the services and topics."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._serve(ChangeModel, 'change_model', self._forward(lambda part: part.on_change))
        self._serve(ListModels, 'list_models', self._forward(lambda part: part.on_list))
        self._assignments = self._advertise(String, 'model_assignments', latched_qos(1))
        self._subscribe(String, 'model_status', self._on_status, reliable_qos(STATUS_DEPTH))

    def create(self) -> RolloutServices:
        """Import and create the handlers."""
        from swarm_consensus.features.rollout.node.services import RolloutServices

        return RolloutServices(self._context, self._assignments)

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Load the handlers if there are pushed files, and give the runtime their chunks."""
        super().runtime_arguments(folder, incarnation)
        if (folder / DIRECTORY).exists():
            self.load()
        return {'file_chunks': lambda: self.load().open_store().chunks}

    def _on_status(self, message: String) -> None:
        self.load().on_status(message)
