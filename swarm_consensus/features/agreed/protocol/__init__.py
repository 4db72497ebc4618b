"""
Leaderless asynchronous agreement that also tolerates Byzantine robots.

`subset.py` implements one instance, using `broadcast.py` (an input reaches all robots or none) and
`binary.py` or `graded.py` (whether it is included), which build on `rounds.py`. `quorum.py` defines
the thresholds, `messages.py` the messages, and `statements.py` ensures that a robot never
contradicts itself. `agreement.py` runs many instances concurrently, `catch_up.py` handles recovery
after an absence, `census.py` forgetting, `slots.py` proofs of equivocation, and `effects.py` the
work left to the caller.
"""
