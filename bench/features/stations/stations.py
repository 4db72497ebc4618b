"""Start time, memory and CPU of a station's mirrors, for simulated robots and without a link."""

from __future__ import annotations

from collections.abc import Iterator
import os
from pathlib import Path
import signal
import subprocess
import sys
import tempfile
import time
from typing import Any

from bench.rows import row
from swarm_consensus.core.ros.processes.domains import reserve_domain_id

ROBOTS = (20, 100)
MEASURE_S = 5.0
# Subscribes to the topics that `swarm top` reads, and reports when every robot's status has come.
VIEWER = """
import sys, rclpy
from swarm_consensus.core.ros.context import make_context, make_executor
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus import msg
context, heard, robots = make_context(), set(), int(sys.argv[1])
node = rclpy.create_node('viewer', context=context)
for n in range(1, robots + 1):
    for name in ('swarm_status', 'radio_status', 'decision', 'stop_state'):
        kind = getattr(msg, name.title().replace('_', ''))
        take = (lambda n: lambda _: heard.add(n))(n)
        node.create_subscription(kind, f'/robot_{n}/{name}', take, latched_qos(1), raw=True)
executor = make_executor(context)
executor.add_node(node)
while len(heard) < robots:
    executor.spin_once(timeout_sec=1.0)
print(flush=True)
while True:
    executor.spin_once(timeout_sec=1.0)
"""


def _cpu_s(pid: int) -> float:
    fields = Path(f'/proc/{pid}/stat').read_text().rpartition(') ')[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf('SC_CLK_TCK')


def _cpu_percent(pid: int) -> float:
    before = _cpu_s(pid)
    time.sleep(MEASURE_S)
    return 100 * (_cpu_s(pid) - before) / MEASURE_S


def _memory_mb(pid: int) -> float:
    return int(Path(f'/proc/{pid}/statm').read_text().split()[1]) * os.sysconf('SC_PAGESIZE') / 1e6


def _measure(robots: int, file: Path, environment: dict[str, str]) -> Iterator[dict[str, Any]]:
    file.write_text(f'swarm: bench\nrobots: {robots}\nnetwork: {{link: private}}\n')
    name, began = f'station, {robots} robots', time.monotonic()
    command = [sys.executable, '-m', 'bench.features.stations.simulated_station', str(file)]
    with subprocess.Popen(command, env=environment, stderr=subprocess.PIPE, text=True) as station:
        try:
            assert station.stderr is not None
            if not any(f'and {robots - 5} more' in line for line in station.stderr):
                raise RuntimeError('the station has ended')
            yield row(f'{name}: until all are mirrored', time.monotonic() - began, 's')
            yield row(f'{name}: CPU time until then', _cpu_s(station.pid), 's')
            yield row(f'{name}: CPU, idle', _cpu_percent(station.pid), '%')
            yield row(f'{name}: memory', _memory_mb(station.pid), 'MB')
            command = [sys.executable, '-c', VIEWER, str(robots)]
            with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE) as viewer:
                try:
                    assert viewer.stdout is not None
                    viewer.stdout.readline()
                    yield row(f'{name}: CPU, with a viewer', _cpu_percent(station.pid), '%')
                finally:
                    viewer.kill()
        finally:
            station.send_signal(signal.SIGINT)


def rows() -> list[dict[str, Any]]:
    """Measure each size of swarm."""
    found: list[dict[str, Any]] = []
    for robots in ROBOTS:
        with reserve_domain_id() as domain, tempfile.TemporaryDirectory() as folder:
            loopback = {'ROS_DOMAIN_ID': str(domain), 'ROS_AUTOMATIC_DISCOVERY_RANGE': 'LOCALHOST'}
            found += _measure(robots, Path(folder) / 'swarm.yaml', os.environ | loopback)
    return found
