"""The evidence behind a decision or an object, from the event log, and its explanation in words."""
