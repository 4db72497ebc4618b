"""The adapter that places tasks and missions in the replicated state."""
