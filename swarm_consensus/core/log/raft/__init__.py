"""
Raft without I/O: elections, a replicated log, snapshots, linearizable reads, leadership transfer.

Based on Diego Ongaro, "Consensus: Bridging Theory and Practice" (Stanford, 2014), with pre-vote and
check-quorum. See `raft.py` for the state machine and its use, `effects.py` for the effects and
their order, and `messages.py` for the messages.
"""
