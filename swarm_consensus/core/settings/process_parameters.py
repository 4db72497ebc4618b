"""The section `processes` of swarm.yaml."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.parameter import Option, SettingsGroup

# A healthy node may pause for a second or two, as in a garbage collection on a small computer.
HANG_TIMEOUT_S_MIN = 3.0


class ProcessSettings(SettingsGroup):
    """How the nodes of a robot are divided into processes, and supervised."""

    shared: bool = False
    """Run the inference nodes in the process of consensus_node. This saves memory, but a crash in
    the native code of a model also ends consensus_node, and images do not use shared memory. All
    other nodes keep their own processes."""
    hang_timeout: Annotated[float, Option(0.0, 86_400.0, 's')] = 30.0
    """`swarm up` restarts a node that makes no progress for this long; at least 3 s. Waiting for a
    CPU, a disk or a model extends it. 0: never, as a debugger needs."""


PROCESS_PARAMETERS = ProcessSettings.parameters()
