"""
Shared state: a map of registers, sets and counters that every robot may write at any time.

These are delta-state CRDTs: despite loss, duplication, reordering and partitions, replicas that
have seen the same writes hold byte-identical state. `kinds.py` defines the types, `state.py` the
join, `replica.py` and `anti_entropy.py` the synchronization, and `settlement.py` the pruning of
departed robots.

Byzantine faults are not tolerated: any admitted robot can write, remove or hide anything. It cannot
crash a peer, exhaust its memory or push its clock arbitrarily far ahead.
"""
