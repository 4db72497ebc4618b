"""A task with dates starts only when the log has counted the time that it has missed."""

from datetime import UTC, datetime
import json

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.dispatch.messages import DispatchRequest
from swarm_consensus.features.fleet.schedules.task_dates import AGREEMENT_WAIT_NS
from swarm_consensus.features.fleet.tasks.messages import TaskChanged, TaskGo, WorkerUpdate
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.simulation.in_process import START_S, InProcessSwarm
from swarm_consensus.simulation.robot_settings import settings_of

GAP_S = 100


class Ward:
    """Three robots with one order, whose workers report for duty only in `work`."""

    def __init__(self, limit, ahead_s, seed=1):
        file = parse_swarm('swarm: ward\nrobots: 3', 'swarm.yaml')
        self.swarm = InProcessSwarm(settings_of(file), seed=seed)
        self.outputs = []
        self.swarm.listen(lambda now_ns, robot, output: self.outputs.append(output))
        self.swarm.run_until_led()
        order = {'at': {'x': 1.0, 'y': 1.0}, limit: self._date(ahead_s), 'sent_at': self._date(0)}
        self.swarm.put('robot_1', DispatchRequest(1, 'supper', '', json.dumps(order), '', SECOND))
        self.swarm.run(3)

    def _date(self, ahead_s):
        return datetime.fromtimestamp(START_S + self.swarm.now_s + ahead_s, UTC).isoformat()

    def switch_off(self, robots):
        for robot in robots:
            self.swarm.crash(robot)
        self.swarm.run(GAP_S)
        for robot in robots:
            self.swarm.world.start(robot)

    def work(self, seconds):
        """Return whether a robot has started the order by the end of this time."""
        for _ in range(2 * seconds):
            for robot in self.swarm.robots:
                self.swarm.put(robot, WorkerUpdate(Worker(robot, 0.0, 0.0)))
            self.swarm.run(0.5)
        return any(isinstance(output, TaskGo) for output in self.outputs)

    @property
    def status(self):
        return [x.record.status for x in self.outputs if isinstance(x, TaskChanged)][-1]


@pytest.mark.parametrize(
    ('limit', 'off', 'seed'), [('deadline_at', 3, 1), ('closes_at', 3, 2), ('deadline_at', 2, 3)]
)
def test_order_whose_date_has_passed_in_the_gap_expires(limit, off, seed):
    ward = Ward(limit, GAP_S / 2, seed)
    ward.switch_off(ward.swarm.robots[:off])
    assert not ward.work(12)
    assert ward.status is TaskStatus.EXPIRED


def test_order_that_is_still_due_starts_soon_after_the_gap():
    ward = Ward('deadline_at', 3 * GAP_S)
    ward.switch_off(ward.swarm.robots)
    assert ward.work(12)


def test_wait_ends_although_the_clocks_never_agree():
    ward = Ward('deadline_at', 3 * GAP_S)
    ward.swarm.clock_errors_s.update(robot_1=-3600, robot_2=3600)
    ward.switch_off(ward.swarm.robots)
    assert not ward.work(AGREEMENT_WAIT_NS // SECOND - 5)
    assert ward.work(15)
