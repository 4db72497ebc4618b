"""Released entry point of inference_node."""

from swarm_consensus.inference.node.inference_node import main

if __name__ == '__main__':
    raise SystemExit(main())
