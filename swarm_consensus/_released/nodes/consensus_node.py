"""Released entry point of consensus_node."""

from swarm_consensus.core.node.consensus_node import main

if __name__ == '__main__':
    raise SystemExit(main())
