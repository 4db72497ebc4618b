"""
Replicated state machine for the swarm's tasks: their holders and outcomes.

Deterministic: the state in `book.py` depends only on the sequence of operations, so equal logs
produce equal books. features/fleet/tasks/protocol/allocation decides which robot should get a task;
this package guarantees that the award is exclusive.
"""
