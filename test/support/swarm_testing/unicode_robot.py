"""A robot with every feature that stores text, and missions that echo their input."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import numpy as np

from swarm_consensus.missions import Mission
from swarm_testing.onnx_models import linear_model
from swarm_testing.processes import Process
from swarm_testing.robot_processes import IN_CONTACT, RobotProcesses
from swarm_testing.swarm_processes import shared_processes

ROBOT = 'robot_1'
STREAM = 'orders'
MODEL = 'signs'
ARRAYS = {'weights': np.eye(2, dtype=np.float32)}
_PARAMETERS = {
    'election_ticks': 10,
    'subjects': ['animal', 'level'],
    'subject.level.numbers': ['height'],
    'subject.level.tolerance': [0.1],
    'memory': True,
    'models': [MODEL],
    'streams': [STREAM],
    'missions': [f'{__name__}:echo', f'{__name__}:listen'],
}


async def echo(mission: Mission, given: object) -> object:
    """Return the input."""
    return given


async def listen(mission: Mission, given: object) -> object:
    """Answer the query `echo` with its argument, and return the payload of the signal `go`."""
    mission.on_query('echo', lambda argument: argument)
    return await mission.wait_signal('go')


@contextmanager
def unicode_robot(folder: Path) -> Iterator[Process]:
    """Run the robot, which is a quorum by itself, on the domain of this process."""
    model = linear_model(folder / 'model.onnx', [1, 2], ARRAYS['weights'])
    with shared_processes(folder) as group:
        process = RobotProcesses(group, 1, _PARAMETERS).start(ROBOT, {'model_files': [str(model)]})
        process.wait_for_output(IN_CONTACT)
        yield process
