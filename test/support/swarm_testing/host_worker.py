"""A worker process on a host of namespaces.py, for test code that needs DDS on that host."""

from __future__ import annotations

from collections.abc import Mapping
from concurrent.futures import ProcessPoolExecutor
import multiprocessing
import os
from pathlib import Path

from swarm_consensus.core.ros.processes.forked import PRELOADED
from swarm_testing.namespaces import current_namespace, enter


def host_worker(environment: Mapping[str, str]) -> ProcessPoolExecutor:
    """Return one process in the network namespace of this thread, with a full environment."""
    namespace = current_namespace()
    assert namespace is not None, 'call this inside Hosts.entered'
    # A fork of this process would lack its DDS threads, and a new one would repeat all imports.
    context = multiprocessing.get_context('forkserver')
    context.set_forkserver_preload([*PRELOADED, 'pytest', 'rosidl_generator_py'])
    return ProcessPoolExecutor(1, context, _set_up, (namespace, dict(environment)))


def _set_up(namespace: Path, environment: Mapping[str, str]) -> None:
    enter(namespace)
    os.environ.clear()
    os.environ.update(environment)
