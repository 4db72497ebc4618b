"""The section `processes` of swarm.yaml."""

from __future__ import annotations

from swarm_consensus.core.base.parameter import SettingsGroup


class ProcessSettings(SettingsGroup):
    """How the nodes of a robot are divided into processes."""

    shared: bool = False
    """Run the inference nodes in the process of consensus_node. This saves memory, but a crash in
    the native code of a model also ends consensus_node, and images do not use shared memory. All
    other nodes keep their own processes."""


PROCESS_PARAMETERS = ProcessSettings.parameters()
