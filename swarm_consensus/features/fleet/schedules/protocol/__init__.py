"""The replicated schedules and the agreed time; no I/O."""
