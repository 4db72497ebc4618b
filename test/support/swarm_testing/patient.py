"""
Runs a program with the tests' `WAIT_S` in place of the timeouts that it has no option for.

Usage: `python -m swarm_testing.patient MODULE_OR_FILE [ARGUMENT ...]`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
import importlib
import inspect
import math
from pathlib import Path
import runpy
import sys
from typing import Any

from swarm_consensus.client import AsyncioSwarmClient, SwarmClient
from swarm_consensus.core.client import calls
from swarm_consensus.features.stop.client import Fleet
from swarm_testing.client_attributes import attribute_classes
from swarm_testing.patience import WAIT_S

PATIENT = (sys.executable, '-m', 'swarm_testing.patient')
CLI = 'swarm_consensus.cli.main'
PATIENT_SWARM = (*PATIENT, CLI)
# Client timeout parameters for discovery and for responses.
LIMITS = ('timeout', 'begin_timeout', 'discovery_timeout')
# The fixed timeouts of verbs, by module.
CONSTANTS = {
    'dashboard': {
        # The first, since the server's modules import this value.
        'views.http.backend': 'SWARM_TIMEOUT_S',
        'views.console.panels.work': 'ANSWER_S',
    },
    'keys': {'features.admin.access.cli.running': 'CONFIRM_S'},
}


def with_support(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the environment for a command that starts with `PATIENT`."""
    path = [str(Path(__file__).parents[1]), environment.get('PYTHONPATH', '')]
    return {**environment, 'PYTHONPATH': ':'.join(filter(None, path))}


def longer_defaults() -> Iterator[tuple[Any, dict[str, Any] | None]]:
    """Yield each method of the Python client, and its keyword defaults with raised timeouts."""
    features = [methods for methods, _ in attribute_classes().values()]
    for kind in (SwarmClient, AsyncioSwarmClient, *features):
        for _, method in inspect.getmembers(kind, inspect.isfunction):
            given = method.__kwdefaults__ or {}
            finite = [name for name in LIMITS if math.isfinite(given.get(name, math.inf))]
            yield method, (given | dict.fromkeys(finite, WAIT_S)) or None


def main() -> None:
    """Raise the timeouts, and run the program."""
    del sys.argv[0]
    program = sys.argv[0]
    calls.GRACE_S = WAIT_S
    for method, defaults in longer_defaults():
        # Robots without gates answer these only at the timeout.
        if method not in (Fleet.stop, Fleet.motion):
            method.__kwdefaults__ = defaults
    for path, name in CONSTANTS.get(sys.argv[1] if program == CLI else '', {}).items():
        module = importlib.import_module(f'swarm_consensus.{path}')
        assert hasattr(module, name), f'{path} has no {name}'
        setattr(module, name, WAIT_S)
    if program.endswith('.py'):
        runpy.run_path(program, run_name='__main__')
    else:
        runpy.run_module(program, run_name='__main__', alter_sys=True)


if __name__ == '__main__':
    main()
