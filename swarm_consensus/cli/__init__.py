"""
The `swarm <verb>` command, with one module per verb.

A verb is a module in this package whose name does not start with `_`, or a module that a feature's
manifest declares. It defines `add_arguments(parser)` and `run(arguments) -> int`, which returns the
exit code: 0 success, 1 failure, 2 invalid request. The first line of its docstring is its help.
`GROUP = 'operate'` puts it under that title of `swarm --help` (see `_support/verbs.py`); the
default is 'use'. Both are read without importing the module, so a verb can import ROS without
slowing down the others. `MANUAL = 'stop.md'` links its row in docs/commands.md to that page.
`main.py` is not a verb.
"""
