"""
One module for each group of decoders.

A target has `seeds()`, which returns valid inputs made by our own encoders, and `run(data)`, which
raises an exception if a decoder breaks its contract. It may have
`mutate(data, random, mutate_bytes)`, which changes one value and keeps the structure around it.
"""

# The last two confine their process for good (sandbox.py).
NAMES = (
    'frames',
    'encryption',
    'batches',
    'cdr',
    'channel',
    'segments',
    'recordings',
    'swarm_file',
)
