"""`swarm report`: packs what a bug report needs, without secrets (docs/doctor.md)."""
