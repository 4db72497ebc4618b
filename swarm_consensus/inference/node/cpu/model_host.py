"""
The process of a robot with several inference nodes, in which they share sessions and a CPU budget.

Its own node is hidden. It only has the watchdogs of the process, and restarts it for the others.
"""

from __future__ import annotations

from functools import partial
import sys
from typing import Any
from weakref import WeakSet

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.node_threads import NodeThreads, hosted_by_command_line
from swarm_consensus.core.ros.processes.hosted import GROUP_HOST
from swarm_consensus.inference.node.cpu.budget import lower_priority
from swarm_consensus.inference.node.inference_node import InferenceNode


class _ModelHost(ManagedNode):
    """
    Starts the inference nodes after itself, and ends them before itself.

    :ivar nodes: the nodes that exist.
    """

    def __init__(self, threads: NodeThreads) -> None:
        super().__init__(GROUP_HOST, start_parameter_services=False)
        self._threads = threads
        self.nodes: WeakSet[ManagedNode] = WeakSet()

    @property
    def can_restart(self) -> bool:
        """Return False if a lifecycle manager has the state of a node, which a restart loses."""
        return all(node.autostart for node in list(self.nodes))

    def start(self) -> None:
        super().start()
        self._threads.start()

    def destroy_node(self) -> None:
        self._threads.stop()
        super().destroy_node()


class _GroupedInferenceNode(InferenceNode):
    """An inference_node that can restart only together with the others."""

    def __init__(self, host: _ModelHost, **arguments: Any) -> None:
        self._host = host
        super().__init__(**arguments)
        host.nodes.add(self)

    @property
    def can_restart(self) -> bool:
        return super().can_restart and self._host.can_restart

    def restart_process(self, reason: str) -> None:
        if (executor := self._host.executor) is not None:
            executor.create_task(self._host.restart_process, f'{self.get_name()}: {reason}')


def main() -> int:
    """Run the command line of `host_arguments`; return the exit code."""
    lower_priority()
    host: _ModelHost

    def build_host() -> _ModelHost:
        nonlocal host
        host = _ModelHost(threads)
        return host

    threads = NodeThreads(hosted_by_command_line(), lambda _: partial(_GroupedInferenceNode, host))
    return threads.run_host(build_host)


if __name__ == '__main__':
    sys.exit(main())
