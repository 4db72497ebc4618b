"""The state machines of charging; they do no I/O."""
