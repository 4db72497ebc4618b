"""
Stubs that keep released import paths and `python -m` names working.

Each directory here is imported without `_released`, such as `swarm_consensus.nodes`. CMakeLists.txt
and setup.py install them so, and an editable installation finds them here.
"""
