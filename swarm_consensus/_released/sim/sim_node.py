"""Released entry point of sim_node."""

from swarm_consensus.simulation.node.sim_node import main

if __name__ == '__main__':
    raise SystemExit(main())
