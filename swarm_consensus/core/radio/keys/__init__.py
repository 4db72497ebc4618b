"""The keys of a swarm, and the signatures, encryption and rights that rest on them."""
