"""Which tests one worker gets as a whole, where pytest shares them out among several."""

from __future__ import annotations

from pathlib import Path

import pytest
from xdist.scheduler import LoadScopeScheduling

# What is made once for the tests of such a file takes minutes, or as long as they do.
TOGETHER = (
    'test/package/test_colcon.py',
    'test/package/test_installed.py',
    'test/simulation/features/agreed/test_adversary.py',
    'test/simulation/test_storm.py',
)
# Whole swarms that drive, render or work all the time. The longer they take the more they cost, so
# many of them at once never catch up. Those of a lane run one after the other, beside lighter ones.
LANES = tuple(
    tuple(f'test_{name}.py' for name in names.split())
    for names in (
        'tasks_through_kills agent_team releases getting_started event_log_faults recall',
        'sim_tasks gazebo warehouse demo nav_robots your_detector places_in_simulation',
    )
)


class TogetherScheduling(LoadScopeScheduling):
    """
    Every test for itself, but for those of some files; these come first.

    The groups that xdist has for this (`xdist_group`) have no effect, and no word is said about it,
    in xdist 3.8 with pytest 9.2, which has no `Item._nodeid` any more.
    """

    def _split_scope(self, nodeid: str) -> str:
        file = nodeid.partition('::')[0]
        return file if file in TOGETHER else nodeid

    def mark_test_complete(self, node: object, item_index: int, duration: float = 0) -> None:
        super().mark_test_complete(node, item_index, duration)
        # Else xdist counts all tests that are done again after each one.
        work = self.assigned_work[node]
        for scope in [scope for scope, done in work.items() if all(done.values())]:
            del work[scope]


class LaneScheduling(LoadScopeScheduling):
    """Every file for itself, but for those of the lanes; these come first."""

    def _split_scope(self, nodeid: str) -> str:
        file = nodeid.partition('::')[0]
        return next((lane[0] for lane in LANES if Path(file).name in lane), file)

    def _assign_work_unit(self, node: object) -> None:
        for lane in LANES:
            if lane[0] in self.workqueue:
                self.workqueue.move_to_end(lane[0], last=False)
        super()._assign_work_unit(node)


def scheduling(config: pytest.Config, log: object) -> LoadScopeScheduling | None:
    """Return what shares the tests out; None: what the command line names."""
    kinds = {'loadscope': TogetherScheduling, 'loadfile': LaneScheduling}
    kind = kinds.get(config.getvalue('dist'))
    return None if kind is None else kind(config, log)
