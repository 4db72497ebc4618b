"""The client for asyncio programs."""

from __future__ import annotations

from swarm_consensus.core.client.asyncio_base_client import AsyncioBaseClient
from swarm_consensus.features.access.client import AsyncioKeyMethods
from swarm_consensus.features.controls.client import AsyncioControlMethods
from swarm_consensus.features.dispatch.client import AsyncioDispatchMethods
from swarm_consensus.features.event_log.client.methods import AsyncioEventLog
from swarm_consensus.features.findings.client import AsyncioFindingMethods
from swarm_consensus.features.keyvalue.client.methods import AsyncioKeyValueMethods
from swarm_consensus.features.missions.client.methods import AsyncioMissionMethods
from swarm_consensus.features.models.client import AsyncioModelMethods
from swarm_consensus.features.objects.client import AsyncioObjects
from swarm_consensus.features.recall.client import AsyncioMemories
from swarm_consensus.features.rollout.client import AsyncioRolloutMethods
from swarm_consensus.features.routes.client import AsyncioRouteMethods
from swarm_consensus.features.schedules.client import AsyncioScheduleMethods
from swarm_consensus.features.search.client import AsyncioSearchMethods
from swarm_consensus.features.shared_state.client.methods import AsyncioSharedState
from swarm_consensus.features.site.client import AsyncioSiteMethods
from swarm_consensus.features.stop.client import AsyncioFleet
from swarm_consensus.features.tasks.client.methods import AsyncioTasks
from swarm_consensus.features.tuning.client import AsyncioPolicyMethods


class AsyncioSwarmClient(
    AsyncioBaseClient,
    AsyncioKeyValueMethods,
    AsyncioMissionMethods,
    AsyncioModelMethods,
    AsyncioFindingMethods,
):
    """
    Asyncio client that accesses the swarm through one robot's consensus_node.

    Use it with `async with`; entering waits for the robot. Cancelling the awaiting task cancels the
    request. Methods must be called in the loop that entered the client.

    :param robot: name of the robot to connect to, or several names; see `SwarmClient.connect`.
    :param namespace: the robot's namespace, if it differs from its name.
    :param discovery_timeout: how long to look for the robot, s.
    :param node_name: name of the client's node; empty for a random name.
    :param ros_arguments: ROS arguments of the node, such as `['-r', 'decision:=verdicts']`.
    :raises ValueError: neither or both of robot and namespace are given.
    """

    # For editors and type checkers only; the manifests create these attributes.
    fleet: AsyncioFleet
    keys: AsyncioKeyMethods
    shared: AsyncioSharedState
    tasks: AsyncioTasks
    objects: AsyncioObjects
    log: AsyncioEventLog
    memory: AsyncioMemories
    site: AsyncioSiteMethods
    routes: AsyncioRouteMethods
    schedules: AsyncioScheduleMethods
    controls: AsyncioControlMethods
    dispatch: AsyncioDispatchMethods
    rollout: AsyncioRolloutMethods
    policies: AsyncioPolicyMethods
    search: AsyncioSearchMethods
