"""
Frame filter that applies simulated radio links (sim_node, msg/RadioLinks.msg).

DDS delivers every frame to every process on a machine, unlike a real radio.
"""

from __future__ import annotations

from rclpy.lifecycle import LifecycleNode

from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.msg import RadioLinks

# Only the latest message matters.
LINKS_QOS = latched_qos(1)


class SimulatedRadio:
    """
    One robot's last reported radio links; no frames pass before the first report.

    `reaches` is thread-safe; use everything else only in the executor thread.

    :param topic: topic that carries the radio links.
    :param robot: name of the receiving robot.
    """

    def __init__(self, node: LifecycleNode, topic: str, robot: str) -> None:
        self._node = node
        self._robot = robot
        # Simulated robots that cannot reach this one; None until the first report.
        self._unreachable: frozenset[str] | None = None
        self._foreign = False
        self._subscription = node.create_subscription(RadioLinks, topic, self._on_links, LINKS_QOS)

    @property
    def has_link_report(self) -> bool:
        """Return whether a link report has arrived."""
        return self._unreachable is not None

    def reaches(self, sender: str) -> bool:
        """Return whether a robot's frames reach this one."""
        cut = self._unreachable
        return cut is not None and sender not in cut

    def destroy(self) -> None:
        """Unsubscribe."""
        self._node.destroy_subscription(self._subscription)

    def _on_links(self, links: RadioLinks) -> None:
        everybody = frozenset(reach.robot for reach in links.robots)
        if self._robot in everybody:
            hears = {name for reach in links.robots if reach.robot == self._robot
                     for name in reach.hears}  # fmt: skip
            self._unreachable = everybody - hears - {self._robot}
            return
        self._unreachable = frozenset()
        if not self._foreign:
            self._foreign = True
            self._node.get_logger().warning(
                f'the simulated radio does not know robot {self._robot}: it receives all frames'
            )
