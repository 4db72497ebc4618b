"""
`swarm doctor`: examines a swarm and this machine, and reports findings (docs/doctor.md).

`diagnosis.py` runs the examinations and combines their results.
"""
