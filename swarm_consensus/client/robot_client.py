"""The methods of all features, for editors and type checkers, which cannot read the manifests."""

from __future__ import annotations

from swarm_consensus.core.client.api.asyncio_base_client import AsyncioBaseClient
from swarm_consensus.core.client.api.base_client import BaseClient

# The rest of this file is generated from the manifests by tools/generate_client.py.
from swarm_consensus.features.admin.access.client import AsyncioKeyMethods, KeyMethods
from swarm_consensus.features.admin.findings.client import AsyncioFindingMethods, FindingMethods
from swarm_consensus.features.event_log.client.methods import AsyncioEventLog, EventLog
from swarm_consensus.features.fleet.controls.client import AsyncioControlMethods, ControlMethods
from swarm_consensus.features.fleet.dispatch.client import AsyncioDispatchMethods, DispatchMethods
from swarm_consensus.features.fleet.missions.client.methods import (
    AsyncioMissionMethods,
    MissionMethods,
)
from swarm_consensus.features.fleet.routes.client import AsyncioRouteMethods, RouteMethods
from swarm_consensus.features.fleet.schedules.client import AsyncioScheduleMethods, ScheduleMethods
from swarm_consensus.features.fleet.search.client import AsyncioSearchMethods, SearchMethods
from swarm_consensus.features.fleet.site.client import AsyncioSiteMethods, SiteMethods
from swarm_consensus.features.fleet.tasks.client.methods import AsyncioTasks, Tasks
from swarm_consensus.features.keyvalue.client.methods import AsyncioKeyValueMethods, KeyValueMethods
from swarm_consensus.features.mapping.objects.client import AsyncioObjects, Objects
from swarm_consensus.features.mapping.recall.client import AsyncioMemories, Memories
from swarm_consensus.features.models.client import AsyncioModelMethods, ModelMethods
from swarm_consensus.features.rollout.client import AsyncioRolloutMethods, RolloutMethods
from swarm_consensus.features.shared_state.client.methods import AsyncioSharedState, SharedState
from swarm_consensus.features.stop.client import AsyncioFleet, Fleet
from swarm_consensus.features.tuning.client import AsyncioPolicyMethods, PolicyMethods


class RobotClient(BaseClient, KeyValueMethods, MissionMethods, ModelMethods, FindingMethods):
    """The methods of `SwarmClient`."""

    fleet: Fleet
    tasks: Tasks
    shared: SharedState
    objects: Objects
    memory: Memories
    log: EventLog
    keys: KeyMethods
    site: SiteMethods
    routes: RouteMethods
    schedules: ScheduleMethods
    search: SearchMethods
    controls: ControlMethods
    dispatch: DispatchMethods
    rollout: RolloutMethods
    policies: PolicyMethods


class AsyncioRobotClient(
    AsyncioBaseClient,
    AsyncioKeyValueMethods,
    AsyncioMissionMethods,
    AsyncioModelMethods,
    AsyncioFindingMethods,
):
    """The methods of `AsyncioSwarmClient`."""

    fleet: AsyncioFleet
    tasks: AsyncioTasks
    shared: AsyncioSharedState
    objects: AsyncioObjects
    memory: AsyncioMemories
    log: AsyncioEventLog
    keys: AsyncioKeyMethods
    site: AsyncioSiteMethods
    routes: AsyncioRouteMethods
    schedules: AsyncioScheduleMethods
    search: AsyncioSearchMethods
    controls: AsyncioControlMethods
    dispatch: AsyncioDispatchMethods
    rollout: AsyncioRolloutMethods
    policies: AsyncioPolicyMethods
