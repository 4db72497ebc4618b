"""
The modes of `swarm sim`, one module each, which the verb imports only when it runs them.

Without ROS, search.py, beliefs.py, transports.py and shift.py run a swarm in this process. ros.py
and gazebo.py start its nodes. The modes share options.py and dashboard.py.
"""
