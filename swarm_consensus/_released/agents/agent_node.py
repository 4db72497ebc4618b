"""Released entry point of agent_node."""

from swarm_consensus.features.agents.node import main

if __name__ == '__main__':
    raise SystemExit(main())
