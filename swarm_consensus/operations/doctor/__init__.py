"""
`swarm doctor`: examines a swarm and this machine, and reports findings (docs/doctor.md).

`observation.py` collects plain data, and `diagnosis.py` runs the examinations on it.
"""
