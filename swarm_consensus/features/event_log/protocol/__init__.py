"""
The event log: ordered streams of records that can be read from any offset.

A stream assigns each record a unique offset, starting at 0. `producers` deduplicates resent
records. `chunks` and `segments` convert records to and from MCAP bytes, so that Foxglove and `ros2
bag` can read them. File I/O is in `store/`.
"""
