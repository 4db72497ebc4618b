"""Each occurrence begins once, through kills and splits and with one wrong clock."""

from random import Random

import pytest
from swarm_testing.schedule_driver import ROBOTS, ScheduleDriver, ids

from swarm_consensus.core.log.state.snapshots import encode_state

EVERY_SECOND = "round: {every: 1 s, at: '1, 2', overlap: allow_all}"


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('seed', range(4))
def test_each_occurrence_begins_exactly_once(seed):
    driver = ScheduleDriver(EVERY_SECOND, 'snapshot_entries: 20, trailing_entries: 0', seed)
    random = Random(seed)
    driver.swarm.run_to(10)
    first = 11 - driver.row().started - (driver.row().last != ids(10)[0])
    driver.simulation.clock_errors_s[driver.simulation.leader] = random.choice((-1e9, 1e6))
    for _ in range(14):
        # Strike while an occurrence is on its way into the log.
        leader = driver.simulation.run_until_led()
        for _ in range(400):
            if driver.swarm.world.runtime(leader)._core.raft.pending_proposals:
                break
            driver.swarm.run(0.004)
        driver.swarm.run(random.uniform(0.0, 0.03))
        fault = random.choice(('kill', 'split', 'restart'))
        if fault == 'kill':
            driver.simulation.crash(leader)
            driver.swarm.run(random.uniform(0.1, 5.0))
            driver.swarm.world.start(leader)
        elif fault == 'split':
            driver.simulation.radio.split([{leader}, set(ROBOTS) - {leader}])
            driver.swarm.run(random.uniform(0.1, 5.0))
            driver.simulation.radio.heal()
        else:
            driver.restart(random.uniform(0.1, 3.0))
        driver.swarm.run(random.uniform(2.0, 4.0))
    driver.swarm.run_to(end := int(driver.swarm.now_s) + 10)
    driver.swarm.run(0.9)
    driver.change('PAUSE')
    driver.swarm.run(1)
    row = driver.row()
    assert row.started >= end + 1 - first
    assert driver.tasks() == ids(*range(first, first + row.started))
    # A second attempt would have been refused, since the task exists.
    assert (row.failed, row.missed, row.skipped) == (0, 0, 0)
    if len({driver.state(each).index for each in ROBOTS}) > 1:
        # The leader's periodic entry of committed time is on its way.
        driver.swarm.run(0.1)
    assert len({encode_state(driver.state(each)) for each in ROBOTS}) == 1
