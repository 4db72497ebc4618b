"""The types of all client methods."""

from __future__ import annotations

from swarm_consensus.core.client.base_client import BaseClient
from swarm_consensus.features.access.client import KeyMethods
from swarm_consensus.features.controls.client import ControlMethods
from swarm_consensus.features.dispatch.client import DispatchMethods
from swarm_consensus.features.event_log.client.methods import EventLog
from swarm_consensus.features.findings.client import FindingMethods
from swarm_consensus.features.keyvalue.client.methods import KeyValueMethods
from swarm_consensus.features.missions.client.methods import MissionMethods
from swarm_consensus.features.models.client import ModelMethods
from swarm_consensus.features.objects.client import Objects
from swarm_consensus.features.recall.client import Memories
from swarm_consensus.features.rollout.client import RolloutMethods
from swarm_consensus.features.routes.client import RouteMethods
from swarm_consensus.features.schedules.client import ScheduleMethods
from swarm_consensus.features.search.client import SearchMethods
from swarm_consensus.features.shared_state.client.methods import SharedState
from swarm_consensus.features.site.client import SiteMethods
from swarm_consensus.features.stop.client import Fleet
from swarm_consensus.features.tasks.client.methods import Tasks
from swarm_consensus.features.tuning.client import PolicyMethods


class RobotClient(BaseClient, KeyValueMethods, MissionMethods, ModelMethods, FindingMethods):
    """
    The methods of `SwarmClient`.

    :ivar namespace: namespace of the robot currently in use.
    :ivar fleet: stops all robots.
    :ivar keys: reads and changes the keys of the members.
    :ivar shared: the shared state.
    :ivar tasks: the tasks of the swarm.
    :ivar objects: the object map; call it to read the map.
    :ivar log: the event log; call it to read a stream.
    :ivar memory: the robots' memories.
    """

    # For editors and type checkers only; the manifests create these attributes.
    fleet: Fleet
    keys: KeyMethods
    shared: SharedState
    tasks: Tasks
    objects: Objects
    log: EventLog
    memory: Memories
    site: SiteMethods
    routes: RouteMethods
    schedules: ScheduleMethods
    controls: ControlMethods
    dispatch: DispatchMethods
    rollout: RolloutMethods
    policies: PolicyMethods
    search: SearchMethods
