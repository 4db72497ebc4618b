"""
Run one workload on one access point, and print its figures as one line of JSON.

Every robot has a camera for each scene. Beside that, decisions are timed: all robots get one belief
about a new subject. A time of "never" means that an answer did not come before the run ended.
test/support/swarm_testing/wifi/figures.py describes the figures.
"""

from __future__ import annotations

import argparse
from dataclasses import asdict
import json
import sys
import time

from swarm_testing.wifi.run import measure
from swarm_testing.wifi.workload import Workload
import yaml

from bench.wifi.library import Ns3Unavailable
from bench.wifi.runs import NEVER, RADIOS
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.radio.wire.frame import TrafficClass

LEVELS = ('fused', 'agreed', 'committed')
DSCP_MAX = 63


def _marks(text: str) -> tuple[int, ...]:
    marks = tuple(int(dscp) for dscp in text.split(','))
    if len(marks) not in (1, len(TrafficClass)) or not all(0 <= dscp <= DSCP_MAX for dscp in marks):
        raise argparse.ArgumentTypeError(f'give 1 or {len(TrafficClass)} DSCPs, 0 to {DSCP_MAX}')
    return marks


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog='python -m bench.wifi',
        description=__doc__,
        formatter_class=argparse.ArgumentDefaultsHelpFormatter,
    )
    add = parser.add_argument
    add('--radio', default='ns3', choices=RADIOS, help="ns-3, or the package's own model")
    add('--robots', type=int, help='size of the swarm')
    add('--level', choices=LEVELS, help='level of the timed decisions')
    add('--scene-level', choices=LEVELS, help='level of the scenes, if it differs')
    add('--scenes', type=int, help='number of live subjects')
    add('--hz', type=float, help='beliefs per second of each camera; 0 for no cameras')
    add('--changing', action='store_true', help='every belief has a random label and probability')
    add('--dissenters', type=int, help='robots that see another of 1,000 labels with noisy scores')
    add('--decisions', type=float, help='timed decisions per second')
    add('--seconds', type=float, help='length of the measurement')
    add('--warm', type=float, help='seconds on Wi-Fi before it, half of them under load')
    add('--drain', type=float, help='seconds under load after it')
    add('--stop', action='store_true', help='time a stop of all robots, at the end')
    add('--stop-origins', type=int, help='number of robots that request it at once')
    add('--stop-timeout', type=float, help='seconds for which they poll the others')
    add('--stop-without-leader', action='store_true', help='crash the leader at that moment')
    add('--outage', type=float, help='seconds for which the radio fails, at the end')
    add('--split', action='store_true', help='the outage only cuts the swarm in two')
    add('--recovery', type=int, help='seconds for which the swarm is then watched')
    add('--video', type=float, help='Mbit/s to a distant laptop; 36 fills the access point')
    add('--settled', action='store_true', help='wait until the gossip of the boot has ended')
    add('--keys', action='store_true', help='give the robots keys')
    add('--marks', type=_marks, help='DSCP of all classes, or of each: 0, or 40,40,0,0,0')
    add('--consensus', type=yaml.safe_load, help='that section of swarm.yaml')
    add('--seed', type=int, help='seed of all random choices')
    parser.set_defaults(**asdict(Workload()) | {'scene_level': None})
    return parser


def main() -> int:
    """Run the workload of the command line."""
    options = vars(_parser().parse_args())
    open_channel = RADIOS[options.pop('radio')]
    workload = Workload(**{name: given for name, given in options.items() if given is not None})
    try:
        with tamed_garbage_collector():
            figures = measure(workload, open_channel)
    except Ns3Unavailable as error:
        print(error, file=sys.stderr)
        return 2
    line = {'run': ' '.join(sys.argv[1:]), **asdict(figures), 'cpu_s': round(time.process_time())}
    # JSON has no infinity.
    print(json.dumps(line).replace('Infinity', json.dumps(NEVER)))
    return 0


if __name__ == '__main__':
    sys.exit(main())
