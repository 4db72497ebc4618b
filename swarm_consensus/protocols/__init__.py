"""
Sans-I/O state machines: a message or a tick in, one immutable batch of effects out.

This package uses only the standard library and numpy, and no clock, socket, thread or file. Time is
counted in ticks supplied by the caller, and randomness comes from the caller's `random.Random`. The
same inputs always give the same outputs, regardless of PYTHONHASHSEED.
"""
