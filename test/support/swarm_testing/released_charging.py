"""
The charging of release e225d49 for one robot that jumps; run it with that release's sources.

Each line of input has the time, the level and the keys. Each line of output has the code of the
robot's status, and its changes of keys.
"""

from __future__ import annotations

import json
import math
from pathlib import Path
import sys

from swarm_consensus.features.keyvalue.protocol.operations import Item
from swarm_consensus.features.site.graph.cache import load_roadmap
from swarm_consensus.features.site.graph.grid import read_floor
from swarm_consensus.features.site.locations import Location
from swarm_consensus.features.site.site import Site
from swarm_consensus.features.tasks.protocol.execution import charging, duty, motion


class Store:
    def __init__(self):
        self.items = []
        self.changes = []

    def read(self, done):
        done(self.items)

    def write(self, change):
        text = change.value.decode() if hasattr(change, 'value') else None
        self.changes.append([change.key, text, change.expected.modified_index])


def main():
    name, map_file, x_m, y_m = sys.argv[1:]
    roadmap = load_roadmap(read_floor(Path(map_file)), 0.2, margin=0.5)
    site = Site(roadmap, 0.5, (Location('c0', float(x_m), float(y_m), math.pi, True),))
    battery = duty.Duty(duty.DutySettings(unit='fraction'))
    store = Store()
    robot = charging.Charging.of(name, site, battery, store)
    at = 4.0, 4.0
    for line in sys.stdin:
        now_ns, level, items = json.loads(line)
        store.items = [Item(key, text.encode(), 1, index, index, 0) for key, text, index in items]
        battery.battery(now_ns, level, math.nan, math.nan)
        robot.step(now_ns, motion.RobotLocation(now_ns, *at, 0.0, (*at, 0.0)), False, True)
        if errand := robot.errand:
            at = errand.to.point
            robot.ended(now_ns, errand, '')
        print(json.dumps([(robot.status or ('',))[0], store.changes]), flush=True)
        store.changes = []


if __name__ == '__main__':
    main()
