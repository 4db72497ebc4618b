"""
The package's fast model of an access point beside ns-3, on packets without robots.

`python -m bench.wifi.calibration NAME` prints the figures of ns-3 for one kind of traffic.
test/unit/simulation/test_access_point.py keeps them, and holds the model to them.
"""

from __future__ import annotations

import argparse
import json
from typing import Any

from swarm_testing.wifi.channels import fast_channel
from swarm_testing.wifi.synthetic import TRAFFIC, carry

from bench.rows import row
from bench.wifi.library import built_library
from bench.wifi.ns3_channel import Ns3Channel
from bench.wifi.runs import run_all

# The name, unit and better direction of each compared figure.
FIGURES = {
    'arrived_percent': ('arrived', '%', 'higher'),
    'p95_ms': ('p95 delay', 'ms', 'lower'),
    'airtime_percent': ('airtime', '%', 'lower'),
}


def rows() -> list[dict[str, Any]]:
    """Measure each kind of traffic on both models."""
    built_library()
    on_ns3 = run_all('bench.wifi.calibration', {name: [name] for name in TRAFFIC})
    on_fast = {name: carry(traffic, fast_channel)._asdict() for name, traffic in TRAFFIC.items()}
    return [
        row(
            f'fast model, {name}: {title}',
            on_fast[name][figure],
            unit,
            better,
            peer='ns-3',
            peer_value=on_ns3[name][figure],
        )
        for name in TRAFFIC
        for figure, (title, unit, better) in FIGURES.items()
    ]


if __name__ == '__main__':
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('name', choices=TRAFFIC)
    print(json.dumps(carry(TRAFFIC[parser.parse_args().name], Ns3Channel)._asdict()))
