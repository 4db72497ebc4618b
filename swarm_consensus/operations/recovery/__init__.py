"""`swarm recover`: restarts a swarm whose majority is gone for good (docs/backup.md)."""
