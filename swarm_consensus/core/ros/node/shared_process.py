"""consensus_node with further nodes in its process (`processes.shared` in swarm.yaml)."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
import sys

from swarm_consensus.core.manifest import executables
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.node.consensus_node import ConsensusNode
from swarm_consensus.core.ros.node_threads import NodeThreads, hosted_by_command_line
from swarm_consensus.core.ros.processes.hosted import HostedNode

# The runtime waits this long for Python's global lock after each system call while a hosted node
# computes in Python. With the default of 5 ms, one step can outlast a heartbeat.
SWITCH_INTERVAL_S = 0.0005


class _HostingNode(ConsensusNode):
    """consensus_node, which starts the hosted nodes after itself and ends them before itself."""

    def __init__(self, threads: NodeThreads) -> None:
        super().__init__()
        self._threads = threads
        if not self.autostart:
            threads.start()

    def start(self) -> None:
        super().start()
        self._threads.start()

    def destroy_node(self) -> None:
        self._threads.stop()
        super().destroy_node()


def _node_class(node: HostedNode) -> Callable[..., ManagedNode]:
    manifest, declared = executables()[node.executable]
    node_class: Callable[..., ManagedNode] = manifest.load(declared.hosted)
    return node_class


def main() -> int:
    """Run the command line of `host_arguments`; return the exit code of consensus_node."""
    nodes = hosted_by_command_line()
    for node in nodes:
        # Loading a native library holds the global lock, so do it before there are heartbeats.
        # The node's thread repeats a failed import and reports it.
        with suppress(Exception):
            _node_class(node)
    threads = NodeThreads(nodes, _node_class)
    sys.setswitchinterval(SWITCH_INTERVAL_S)
    return threads.run_host(partial(_HostingNode, threads))


if __name__ == '__main__':
    sys.exit(main())
