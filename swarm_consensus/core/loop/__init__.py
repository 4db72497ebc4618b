"""
Main loop of one robot: receive, step the protocols, persist, send, apply, publish.

All I/O uses the ports in `core/loop/values/ports.py`, so the same code runs on a robot and in
simulation. Only `driver.py` has a thread and a real clock.
"""
