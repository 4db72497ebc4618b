"""
Compares the parameters of a robot's Nav2 with what right of way assumes. No ROS.

`rules.py` is the table of rules, and docs/nav2.md explains them.
"""
