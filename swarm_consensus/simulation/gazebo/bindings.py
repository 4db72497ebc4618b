"""Imports Gazebo's Python bindings, whose location and module names depend on the installation."""

from __future__ import annotations

from importlib import import_module
import sys
from typing import Any

from swarm_consensus.simulation.gazebo import installation


class Bindings:
    """
    A Gazebo Transport node. The process needs `Gazebo.bindings_environment`.

    :raises ValueError: Gazebo or its bindings are not installed.
    :raises ImportError: the bindings cannot be loaded.
    """

    def __init__(self) -> None:
        gazebo = installation.find()
        # Append it last, because that directory may contain other versions of numpy and protobuf.
        sys.path.append(str(gazebo.bindings))
        transport, self._messages = installation.modules(gazebo.version)
        self.transport: Any = import_module(transport)
        self.node: Any = self.transport.Node()

    def message(self, name: str) -> Any:
        """Return a message class by its name, such as `gz.msgs.Twist`."""
        kind = name.rpartition('.')[2]
        module = 'camera_info' if kind == 'CameraInfo' else kind.lower()
        return getattr(import_module(f'{self._messages}.{module}_pb2'), kind)
