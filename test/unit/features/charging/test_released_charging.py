"""A worker of the last release shares a charger with present ones."""

from __future__ import annotations

import json
import os
import subprocess
import sys

import pytest
from swarm_testing.charging_hall import CHARGERS, MAP, Hall
from swarm_testing.released import FOURTH_RELEASE, sources_of

from swarm_consensus.features.keyvalue.protocol.operations import Delete, Expected, Put


class ReleasedRobot:
    """A robot of a `Hall` whose worker runs in a process with the released sources."""

    def __init__(self, hall, process, level):
        self.hall = hall
        self.process = process
        self.level = level
        self.code = ''

    def step(self, now_ns):
        items = [(x.key, x.value.decode(), x.modified_index) for x in self.hall.items()]
        print(json.dumps([now_ns, self.level, items]), file=self.process.stdin, flush=True)
        self.code, changes = json.loads(self.process.stdout.readline())
        for key, text, index in changes:
            same = Expected(modified_index=index)
            self.hall.apply(Delete(key, same) if text is None else Put(key, text.encode(), 0, same))


@pytest.mark.slow
def test_released_and_present_robots_take_turns_in_the_order_of_their_levels(repository, tmp_path):
    environment = os.environ | sources_of(FOURTH_RELEASE, repository, tmp_path)
    script = repository / 'test/support/swarm_testing/released_charging.py'
    command = [sys.executable, script, 'old', MAP, *map(str, CHARGERS[0].point)]
    pipes = {'stdin': subprocess.PIPE, 'stdout': subprocess.PIPE}
    with subprocess.Popen(command, env=environment, text=True, **pipes) as process:
        hall = Hall(1, 0.12, 0.16, at=(11.5, 4.0), charge_timeout=300.0)
        first, last = hall.robots
        old = ReleasedRobot(hall, process, 0.14)
        hall.robots.insert(1, old)
        assert hall.run(10) == ['charging', 'charger_queue', 'charger_queue']
        first.level = 0.8
        assert hall.run(20) == ['', 'charging', 'charger_queue']
        old.level = 0.8
        assert hall.run(20) == ['', '', 'charging']
        # The present robot charges fully, because the first one works.
        old.level = 0.14
        last.level = 0.8
        assert hall.run(20) == ['', 'charger_queue', 'charging']
        last.level = 0.91
        assert hall.run(20) == ['', 'charging', '']
