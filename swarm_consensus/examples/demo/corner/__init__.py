"""Demo in which a robot slows for an obstacle that only another sees (`swarm sim --corner`)."""
