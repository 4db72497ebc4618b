"""
State that a robot persists across reboots: its vote, log, agreement statements and boot number.

The port (port.py) has an on-disk implementation and an in-memory one for simulation. Package rules:
acknowledge nothing before it is on disk; every error names the file and the remedy, and none is
fixed by silently discarding data.
"""
