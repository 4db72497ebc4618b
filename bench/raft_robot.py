"""
A consensus_node in its own process, controlled by benchmark commands.

This is the real node, with its executor, topics and runtime thread, but with two differences. The
first argument puts the log in `memory` or on `disk`, and the proposals (key-value puts) come from
an in-process load generator instead of a service.
"""

from __future__ import annotations

from collections.abc import Sequence
import os
from pathlib import Path
import signal
import sys
import threading

from bench.load import KEYS, VALUE, Load, serve
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.loop.values.events import Output, RobotStatus, StatusReport
from swarm_consensus.core.ros.executor import run
from swarm_consensus.core.ros.node.consensus_node import ConsensusNode
from swarm_consensus.core.storage.memory import MemoryDisk
from swarm_consensus.core.storage.recovery import StorageLocation
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put

TIMEOUT_NS = 10 * SECOND
# Load requests use keys below this value: service keys count up from 1, and the runtime uses a few
# just below 0.
KEYS_BELOW = -1_000


class LoadedNode(ConsensusNode):
    """
    A consensus_node with a built-in load generator.

    :param in_memory: whether the log is kept in memory only.
    """

    def __init__(self, in_memory: bool) -> None:
        super().__init__()
        self._status: RobotStatus | None = None
        self._in_memory = in_memory
        self.load = Load(self._begin)
        threading.Thread(target=self._serve, daemon=True).start()

    def storage_location(self, folder: Path) -> StorageLocation:
        """Return the in-memory or on-disk location of the log."""
        return MemoryDisk() if self._in_memory else super().storage_location(folder)

    def _serve(self) -> None:
        serve(self.load, self._leads)
        os.kill(os.getpid(), signal.SIGINT)

    def _leads(self) -> bool:
        status = self._status
        return (
            status is not None
            and status.role is Role.LEADER
            and len(status.alive) == len(status.peers) + 1
            and status.commit_index > 0
        )

    def _begin(self, number: int) -> None:
        driver = self._driver
        assert driver is not None
        put = Put(f'load/{number % KEYS}', VALUE)
        driver.put(KeyValueRequest(KEYS_BELOW - number, put, '', TIMEOUT_NS))

    def _deliver(self, outputs: list[Output]) -> None:
        others = []
        for output in outputs:
            if isinstance(output, StatusReport):
                self._status = output.status
            if isinstance(output, KeyValueResponse) and output.key < KEYS_BELOW:
                self.load.ended(KEYS_BELOW - output.key, output.reason)
            else:
                others.append(output)
        super()._deliver(others)


def main(arguments: Sequence[str]) -> int:
    """Run the node; the arguments are `memory` or `disk`, then ROS arguments."""
    in_memory = {'memory': True, 'disk': False}[arguments[0]]
    return run(lambda: LoadedNode(in_memory), arguments[1:])


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
