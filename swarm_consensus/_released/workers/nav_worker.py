"""Released entry point of nav_worker."""

from swarm_consensus.features.tasks.worker.nav_worker import main

if __name__ == '__main__':
    raise SystemExit(main())
