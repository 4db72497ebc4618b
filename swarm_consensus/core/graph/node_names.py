"""Executable names of this package's nodes, which are also their default node names."""

CONSENSUS_NODE = 'consensus_node'
INFERENCE_NODE = 'inference_node'
AGENT_NODE = 'agent_node'
VIEW_NODE = 'view_node'
SIM_NODE = 'sim_node'
GAZEBO_NODE = 'gazebo_node'
GAZEBO_BRIDGE = 'gazebo_bridge'
NAV_WORKER = 'nav_worker'
VELOCITY_GATE = 'velocity_gate'

# The Python module of each executable.
MODULES = {
    CONSENSUS_NODE: 'swarm_consensus.core.node.consensus_node',
    INFERENCE_NODE: 'swarm_consensus.inference.node.inference_node',
    AGENT_NODE: 'swarm_consensus.features.agents.node',
    VIEW_NODE: 'swarm_consensus.views.live.view_node',
    SIM_NODE: 'swarm_consensus.simulation.node.sim_node',
    GAZEBO_NODE: 'swarm_consensus.simulation.gazebo.gazebo_node',
    GAZEBO_BRIDGE: 'swarm_consensus.simulation.gazebo.gazebo_bridge',
    NAV_WORKER: 'swarm_consensus.features.tasks.worker.nav_worker',
    VELOCITY_GATE: 'swarm_consensus.features.stop.node.velocity_gate',
}
