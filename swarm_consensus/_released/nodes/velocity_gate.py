"""Released entry point of velocity_gate."""

from swarm_consensus.features.stop.node.velocity_gate import main

if __name__ == '__main__':
    raise SystemExit(main())
