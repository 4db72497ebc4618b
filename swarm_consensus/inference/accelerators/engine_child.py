"""
The process that builds an engine; its argument is a file with a `BuildJob`.

It loads and runs the model as a node does, since a graph with free axes is built in its first run.
It inherits the lock and writes the record itself, so its work is not lost if the node is killed.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
import sys
import time

import msgspec

from swarm_consensus.core.ros.processes.expendable import become_expendable
from swarm_consensus.inference.accelerators.engine import BUILD_IN_PROCESS, BuildJob, failure_record
from swarm_consensus.inference.accelerators.engine_cache import (
    BuildRecord,
    BuildState,
    EngineDirectory,
)
from swarm_consensus.inference.accelerators.providers import TENSORRT
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.loading import load


def _build(job: BuildJob) -> BuildRecord:
    began_s = time.monotonic()
    try:
        chain = load(replace(job.spec, engine_timeout=BUILD_IN_PROCESS), job.content).info.chain
    except ModelError as error:
        # The fault is in the settings. The engine is kept for when they have been corrected.
        return BuildRecord(BuildState.UNTESTED, f'cannot load the model: {error}')
    assert chain is not None
    if reason := chain.unused.get(TENSORRT):
        return failure_record(reason, began_s)
    return BuildRecord(BuildState.READY)


def _main(job_file: Path) -> None:
    job = msgspec.msgpack.decode(job_file.read_bytes(), type=BuildJob)
    become_expendable(job.spec.engine_timeout)
    EngineDirectory(Path(job.directory)).write_record(_build(job))


if __name__ == '__main__':
    _main(Path(sys.argv[1]))
