"""
An ordered key-value store with versions, compare-and-set, leases and watches, as a state machine.

`store.py` and `leases.py` are deterministic: their state depends only on the sequence of
operations, so equal logs give equal stores. `watch.py` is local to a robot and not part of the
replicated state. Versions, indexes and leases follow etcd's semantics.
"""
