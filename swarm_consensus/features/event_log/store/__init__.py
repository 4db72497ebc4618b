"""
On-disk storage of one robot's event log streams.

`stream.py` writes and `reading.py` reads the segments of `features/event_log/protocol`. `files.py`
abstracts the file system, so that tests can simulate a power failure at any point. `copies.py`
replicates streams to other robots. `worker.py` is the thread that runs all of this.

Package rules: import only the standard library, `protocols` and `storage`; only `worker.py` uses a
clock or a thread; acknowledged records are on disk; reads report missing records.
"""
