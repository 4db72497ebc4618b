"""Runs a node part and its clients in one process and one executor, over real DDS."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from rclpy.callback_groups import ReentrantCallbackGroup

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.settings.consensus_parameters import CONSENSUS_PARAMETERS
from swarm_testing.node_probe import NodeProbe


class PartHost(ManagedNode):
    """
    An active node that hosts one part of consensus_node, without a runtime.

    :param make: the factory of the part.
    :param values: parameters that differ from their defaults.
    """

    def __init__(self, probe: NodeProbe, make: Any, **values: Any) -> None:
        super().__init__('host', namespace=probe.node.get_namespace(), context=probe.context)
        self._make = make
        self._values = {each.name: each.default for each in CONSENSUS_PARAMETERS} | values
        self._part: NodePart | None = None
        probe.add(self)
        self.start()

    def configure(self) -> None:
        """Create the part."""
        unused: Any = SimpleNamespace(ask=None)
        config: Any = SimpleNamespace(robot='robot_1', of=lambda settings: settings())
        self._part = self._make(
            PartContext(
                node=self,
                config=config,
                values=self._values,
                requests=unused,
                name_conflicts=unused,
                group=ReentrantCallbackGroup(),
                failed=lambda error: None,
            )
        )

    def activate(self) -> None:
        """Start the part."""
        assert self._part is not None
        driver: Any = SimpleNamespace()
        self._part.begin(driver)

    def deactivate(self) -> None:
        """Stop the part."""
        assert self._part is not None
        self._part.end()

    def release(self) -> None:
        """Destroy the part."""
        if self._part is not None:
            self._part.destroy()
            self._part = None
