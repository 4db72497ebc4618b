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
