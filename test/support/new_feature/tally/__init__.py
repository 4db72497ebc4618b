"""The tally: a number that all robots agree on, and that users add to."""
