"""
Enters a network namespace, and then runs a module as `python -m` would.

Usage: `python -m swarm_testing.in_namespace FILE MODULE [ARGUMENT ...]`. A forked program starts in
the namespace of the fork server, so forked.py starts it through this module.
"""

from __future__ import annotations

from pathlib import Path
import runpy
import sys

from swarm_testing.namespaces import enter

if __name__ == '__main__':
    enter(Path(sys.argv[1]))
    del sys.argv[:2]
    # A node that restarts itself executes these arguments again.
    sys.orig_argv = [sys.executable, '-m', *sys.argv]
    runpy.run_module(sys.argv[0], run_name='__main__', alter_sys=True)
