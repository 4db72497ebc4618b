"""
Admission and revocation of keys, without I/O.

A change is signed by a key with the right `manage_keys`, and names the hash of the change before
it. The log only orders concurrent changes; each robot verifies them itself, and keeps them outside
the replicated state.
"""
