"""Encryption of frames in a swarm with keys (docs/wire.md, 'Encryption')."""
