"""Charging: the battery, the queue for the chargers, and the visit of one."""
