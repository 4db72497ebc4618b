"""
The wire format between robots: serialization, and deserialization with every field validated.

Package rules: no ROS, clock, socket or thread, and no files except key files; import only the
standard library, numpy, msgspec, zstandard, cryptography, nacl, yaml and the core's value types.
Invalid data from a peer never raises outside this package; it is counted and dropped.
"""
