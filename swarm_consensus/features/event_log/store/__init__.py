"""
On-disk storage of one robot's event log streams.

`stream.py` writes and `reading.py` reads the segments of the protocol. `core/storage/files.py`
abstracts the file system, so that tests can simulate a power failure at any point. `copies.py`
replicates streams to other robots. `worker.py` is the thread that runs all of this.

Only `worker.py` uses a clock or a thread. Acknowledged records are on disk, and reads report
missing records.
"""
