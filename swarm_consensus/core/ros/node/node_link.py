"""Opens the link that carries a robot's frames, and explains what impairs it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from rclpy.qos import DurabilityPolicy, HistoryPolicy, QoSProfile, ReliabilityPolicy

from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.radio.link.inbox_topics import expected_receivers
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.node.frame_topics import FrameTopics
from swarm_consensus.core.ros.processes.host_names import HostNames
from swarm_consensus.core.ros.processes.named_peers import static_peers
from swarm_consensus.core.settings.network_parameters import network_from

if TYPE_CHECKING:
    from swarm_consensus.core.radio.link.port import FrameLink


class NodeLink:
    """
    The link of a configured consensus_node.

    :param values: parameters of the node.
    :param reaches: the simulated radio's filter of senders; None without a simulated radio.
    :ivar frames: sends and receives the frames.
    :ivar topics: the same object on the shared link; otherwise None.
    :raises StartError: the settings of the link are invalid.
    """

    def __init__(
        self,
        node: ManagedNode,
        config: RuntimeConfig,
        values: Mapping[str, Any],
        reaches: Callable[[str], bool] | None,
    ) -> None:
        self._peer_names = HostNames(network_from(values).static_peers or static_peers())
        self._other_robots = frozenset(config.robots) - {config.robot}
        self._search = None
        self.topics: FrameTopics | None = None
        if values['network.link'] == 'shared':
            self.topics = FrameTopics(
                node,
                _frames_qos(values),
                robot=config.robot,
                robots=config.robots,
                receivers=expected_receivers(config.robot, config.robots, config.voters_max),
                reaches=reaches,
                dscp=network_from(values).dscp,
            )
            self.frames: FrameLink = self.topics
            return
        from swarm_consensus.core.radio.link.port import link_settings, open_link
        from swarm_consensus.core.radio.link.search import LinkSearch

        # With a simulated radio, missing robots are expected.
        if reaches is None:
            self._search = LinkSearch(link_settings(values, 'robot'))
        try:
            self.frames = open_link(values, 'robot', reaches)
        except ValueError as error:
            raise StartError(str(error)) from None

    def problems(self, reachable: Sequence[str]) -> tuple[str, ...]:
        """Return what impairs the link, given the reachable robots; for the runtime thread."""
        problems = self.frames.problems()
        # A name may be that of a laptop, whose absence is no problem.
        if self._other_robots.difference(reachable):
            problems += self._peer_names.problems()
        return problems if self._search is None else problems + self._search.problems(reachable)

    def destroy(self) -> None:
        """Close the link."""
        if self._search is not None:
            self._search.close()
        self.frames.destroy()


def _frames_qos(values: Mapping[str, Any]) -> QoSProfile:
    is_reliable = values['frames_reliability'] == 'reliable'
    return QoSProfile(
        history=HistoryPolicy.KEEP_LAST,
        depth=int(values['frames_depth']),
        reliability=ReliabilityPolicy.RELIABLE if is_reliable else ReliabilityPolicy.BEST_EFFORT,
        durability=DurabilityPolicy.VOLATILE,
    )
