"""Import paths and entry points that a release documents still work."""

from pkgutil import resolve_name

import pytest

PATHS = """
    agents.agent_node:main live.view_node:main nodes.consensus_node:main nodes.inference_node:main
    nodes.velocity_gate:main sim.sim_node:main workers.nav_worker:main client.reference
    composition.compose:compose composition.compose:compose_view composition.simulated:simulated
    composition.middleware:PROFILE composition.parameter_file:prepare composition.topics:NAMES
    composition.supervision:EXIT_CONFIGURATION composition.swarm_file:load_swarm
    composition.view_parameters:VIEW_PARAMETERS
    agents.server:make_server agents.tools:SwarmTools live.access:Access live.server:Settings
    client.event_log_values:StreamInfo protocols.event_log.records:Missing
    event_log.files:Folder event_log.reading:StreamReader
    nodes.mission_activities:ActivityContext nodes.mission_activities:OutcomeUnknown
    nodes.robot_settings:settings_of runtime.events:KeyValueAsked
    runtime.keyvalue_events:KeyValueRequest runtime.membership_events:TransferRequest
    runtime.mission_events:MissionRequest runtime.model_events:ModelMergeRequest
    runtime.shared_events:SharedRequest runtime.shared_events:SharedEvent
    runtime.subject_events:ProposeRequest runtime.task_events:TaskRequest
""".split()
# Added by 0.4.0. Its installed scripts import the entry points from these modules.
PATHS += """
    client:HeldPath client:RobotNotFoundError client:RoutePhase examples.path_follower:main
    cli.main:main core.node.consensus_node:main inference.node.inference_node:main
    features.agents.node:main features.routes.driver_node.node:main
    features.stations.node.station_node:main features.stop.node.velocity_gate:main
    features.tasks.worker.nav_worker:main simulation.gazebo.gazebo_node:main
    simulation.node.sim_node:main views.live.view_node:main
""".split()
# Added by 0.5.0.
PATHS += """
    client:AwaitedSignals client:ControlOutcome client:DispatchOutcome client:FleetListing
    client:ModelChoice client:ModelListing client:ModelRunner client:PageKind client:PushProgress
    client:RobotSummary client:RolloutOutcome client:TaskOutlook client:WorkReading
    core.settings.swarm_file:load_swarm core.storage.files:Folder views.http.node:main
    features.event_log.store.reading:StreamReader
""".split()


@pytest.mark.parametrize('path', PATHS)
def test_released_import_paths_resolve(path):
    assert resolve_name(f'swarm_consensus.{path}') is not None
