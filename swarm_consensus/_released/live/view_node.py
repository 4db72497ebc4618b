"""Released entry point of view_node."""

from swarm_consensus.views.live.view_node import main

if __name__ == '__main__':
    raise SystemExit(main())
