"""
Spreading of evidence between robots; each connected partition fuses all of its evidence.

relay.py relays each robot's newest evidence. Like every protocol here it is sans-I/O: it takes time
as integer ticks and randomness as a `random.Random`, and returns its outgoing messages.
"""
