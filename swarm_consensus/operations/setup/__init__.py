"""What `swarm init` and `swarm service` write: the first swarm.yaml, and a systemd unit."""
