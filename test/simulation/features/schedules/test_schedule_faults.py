"""Each occurrence begins once, through kills and splits and with one wrong clock."""

from random import Random

import pytest
from swarm_testing.scheduled_swarm import ROBOTS, ScheduledSwarm, ids

from swarm_consensus.core.state.snapshots import encode_state

EVERY_SECOND = "round: {every: 1 s, at: '1, 2', overlap: allow_all}"


@pytest.mark.parametrize('seed', range(4))
def test_each_occurrence_begins_exactly_once(seed):
    swarm = ScheduledSwarm(EVERY_SECOND, 'snapshot_entries: 20, trailing_entries: 0', seed)
    random = Random(seed)
    swarm.until(10)
    first = 11 - swarm.row().started - (swarm.row().last != ids(10)[0])
    swarm.clock_errors_s[swarm.leader] = random.choice((-1e9, 1e6))
    for _ in range(14):
        # Strike while an occurrence is on its way into the log.
        leader = swarm.run_until_led()
        for _ in range(400):
            if swarm.world.runtime(leader)._raft.under_way:
                break
            swarm.run(0.004)
        swarm.run(random.uniform(0.0, 0.03))
        fault = random.choice(('kill', 'split', 'restart'))
        if fault == 'kill':
            swarm.crash(leader)
            swarm.run(random.uniform(0.1, 5.0))
            swarm.world.start(leader)
        elif fault == 'split':
            swarm.radio.split([{leader}, set(ROBOTS) - {leader}])
            swarm.run(random.uniform(0.1, 5.0))
            swarm.radio.heal()
        else:
            swarm.restart(random.uniform(0.1, 3.0))
        swarm.run(random.uniform(2.0, 4.0))
    swarm.until(end := int(swarm.now_s) + 10)
    swarm.run(0.9)
    swarm.change('PAUSE')
    swarm.run(1)
    row = swarm.row()
    assert row.started >= end + 1 - first
    assert swarm.tasks() == ids(*range(first, first + row.started))
    # A second attempt would have been refused, since the task exists.
    assert (row.failed, row.missed, row.skipped) == (0, 0, 0)
    if len({swarm.state(each).index for each in ROBOTS}) > 1:
        # The leader's periodic entry of committed time is on its way.
        swarm.run(0.1)
    assert len({encode_state(swarm.state(each)) for each in ROBOTS}) == 1
