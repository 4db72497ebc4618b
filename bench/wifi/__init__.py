"""
Whole runtimes on the Wi-Fi of ns-3, in virtual time.

`make bench ONLY=wifi` measures the table of table.py, and `python -m bench.wifi` makes one run.

ns-3 is licensed under the GPL, version 2, and so is a library that links to it. channel.cc is
therefore compiled on demand into build/. Do not commit, install or distribute that library, and
do not import this directory from `swarm_consensus`.
"""
