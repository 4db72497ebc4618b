"""Running a swarm: stations, keys, backups, metrics and findings."""
