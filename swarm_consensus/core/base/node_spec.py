"""Startup specification of a node, shared by the launch files and `swarm up`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field

from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.base.values import value


@value
class NodeSpec:
    """
    Specification of one node.

    :param robot: the robot that the node belongs to, or ''.
    :param executable: consensus_node, or the name of an `Executable` in a manifest.
    :param name: node name.
    :param namespace: absolute namespace.
    :param parameters: ROS parameters by flat name; omitted ones keep their defaults.
    :param remappings: (from, to) remapping rules.
    :param environment: variables added to the parent process's environment.
    :param files: variables that must point to a file, each with the file's content.
    :param essential: whether the whole run ends if this node exits and is not restarted.
    :param host: label of the node in whose process it runs; '' if it has its own.
    :param udp_environment: replaces `environment` if the node loses its shared memory.
    :param udp_files: replaces `files` then; empty if the node cannot switch to UDP.
    :param hang_timeout_s: time without progress after which `swarm up` restarts it; 0 means never.
    """

    robot: str
    package: str
    executable: str
    name: str
    namespace: str
    parameters: Mapping[str, Value]
    remappings: tuple[tuple[str, str], ...] = ()
    environment: Mapping[str, str] = field(default_factory=dict)
    files: Mapping[str, str] = field(default_factory=dict)
    essential: bool = False
    host: str = ''
    udp_environment: Mapping[str, str] = field(default_factory=dict)
    udp_files: Mapping[str, str] = field(default_factory=dict)
    hang_timeout_s: float = 0.0

    @property
    def full_name(self) -> str:
        """Return the name of the node in the ROS graph, such as '/robot_1/consensus_node'."""
        return f'{self.namespace.rstrip("/")}/{self.name}'

    @property
    def label(self) -> str:
        """Return the display name, such as 'robot_1/consensus_node'."""
        return f'{self.robot}/{self.name}' if self.robot else self.name
