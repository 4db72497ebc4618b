"""Helpers shared with the tests: killing and restarting processes, a lossy radio."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
import os
from pathlib import Path
import tempfile
from typing import TYPE_CHECKING

from swarm_consensus.core.ros.processes.domains import reserve_domain_id

if TYPE_CHECKING:
    from swarm_testing.processes import ProcessGroup


@contextmanager
def process_group() -> Iterator[ProcessGroup]:
    """Yield a process group in a private loopback domain that this process joins too."""
    from swarm_testing.environment import process_environment
    from swarm_testing.processes import ProcessGroup

    before = dict(os.environ)
    with (
        reserve_domain_id() as domain,
        tempfile.TemporaryDirectory(prefix='swarm_bench_') as folder,
    ):
        environment = process_environment(domain, Path(folder))
        os.environ.clear()
        os.environ.update(environment)
        try:
            with ProcessGroup(environment) as group:
                yield group
        finally:
            os.environ.clear()
            os.environ.update(before)
