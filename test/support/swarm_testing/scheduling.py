"""Groups of tests that must run on the same pytest-xdist worker."""

from __future__ import annotations

from pathlib import Path

import pytest
from xdist.scheduler import LoadScopeScheduling

# These files have shared setup that takes minutes, or as long as their tests.
TOGETHER = (
    'test/package/test_colcon.py',
    'test/package/test_installed.py',
    'test/simulation/features/agreed/test_adversary.py',
    'test/simulation/test_storm.py',
)
# The files of these directories share a swarm, which each worker would start again.
PACKAGES = ('test/node/views/shared_swarm',)
# Tests of whole swarms that drive, render or work continuously. Their cost grows with their
# duration, so many in parallel never catch up. The files of a lane run sequentially, alongside
# lighter tests.
LANES = tuple(
    tuple(f'test_{name}.py' for name in names.split())
    for names in (
        'tasks_through_kills agent_team releases getting_started event_log_faults recall',
        'sim_tasks gazebo warehouse demo nav_robots your_detector places_in_simulation',
    )
)


class TogetherScheduling(LoadScopeScheduling):
    """
    Schedules tests individually, except that the TOGETHER files run whole and first.

    `xdist_group` would do this, but it silently has no effect in xdist 3.8 with pytest 9.2, which
    no longer has `Item._nodeid`.
    """

    def _split_scope(self, nodeid: str) -> str:
        file = nodeid.partition('::')[0]
        return file if file in TOGETHER else nodeid

    def mark_test_complete(self, node: object, item_index: int, duration: float = 0) -> None:
        super().mark_test_complete(node, item_index, duration)
        # Otherwise xdist recounts all finished tests after each test.
        work = self.assigned_work[node]
        for scope in [scope for scope, done in work.items() if all(done.values())]:
            del work[scope]


class LaneScheduling(LoadScopeScheduling):
    """Schedules files individually, except that each package and lane is one unit; lanes first."""

    def _split_scope(self, nodeid: str) -> str:
        file = nodeid.partition('::')[0]
        directory = file.rpartition('/')[0]
        if directory in PACKAGES:
            return directory
        return next((lane[0] for lane in LANES if Path(file).name in lane), file)

    def _assign_work_unit(self, node: object) -> None:
        for lane in LANES:
            if lane[0] in self.workqueue:
                self.workqueue.move_to_end(lane[0], last=False)
        super()._assign_work_unit(node)


def scheduling(config: pytest.Config, log: object) -> LoadScopeScheduling | None:
    """Return the scheduler, or None to use the one named on the command line."""
    kinds = {'loadscope': TogetherScheduling, 'loadfile': LaneScheduling}
    kind = kinds.get(config.getvalue('dist'))
    return None if kind is None else kind(config, log)
