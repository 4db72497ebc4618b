"""
Three robots of `swarm sim --ros` share one charger, and a schedule runs through a leader's kill.

Transports keep the robots busy, with right of way. The leader's `consensus_node` gets SIGKILL at
half time, just before an occurrence. Charges are counted from the simulated batteries. The run
takes `DURATION` seconds (900), and fails if a figure misses its goal.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from itertools import groupby
import os
from pathlib import Path
import random
import signal
import subprocess
import sys
import threading
import time
from typing import Any

import rclpy
from rclpy.context import Context
from rclpy.executors import SingleThreadedExecutor
from sensor_msgs.msg import BatteryState

from bench.__main__ import table
from bench.rows import row
from bench.swarm_processes import loopback
from swarm_consensus.client import AsyncioSwarmClient, Status, SwarmClient, TaskStatus
from swarm_consensus.core.ros.patches.participant import destroy_last_node

ROBOTS = ['robot_1', 'robot_2', 'robot_3']
PLACES = {'a': [2.5, 2.0], 'b': [4.5, 6.0], 'c': [11.5, 2.0], 'd': [11.5, 6.0]}
EVERY_S, WAIT_S = 60, 120.0
# A charge counts if the level rises by this much without interruption.
GAIN = 0.2
LOG = Path('build/bench-charging.log')
SWARM = f"""
swarm: bench
robots: {len(ROBOTS)}
storage: {{folder: state}}
worker: nav2
velocity_gate: {{enabled: true}}
site:
  map: {Path(__file__).parents[3] / 'worlds' / 'two_rooms' / 'map.yaml'}
  robot_radius: 0.2
  right_of_way: true
  locations:
    charger: {{at: [0.6, 7.0], heading: 180 deg, charger: true}}
    {f'{chr(10)}    '.join(f'{name}: {point}' for name, point in PLACES.items())}
schedules:
  round: {{every: {EVERY_S} s, at: '4.5, 2.0', overlap: allow_all}}
simulation:
  {{camera_rate: 0, scan_rate: 5, clock_rate: 25, battery_start: 0.6, battery_range: 150 m,
    battery_idle_time: 40 min, battery_charge_time: 60 s, controller: mppi, localization: amcl,
    amcl_deviation: 0.05}}
"""


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    duration_s = float(os.environ.get('DURATION') or 900)
    LOG.parent.mkdir(exist_ok=True)
    with loopback(hears_itself=True) as folder, _swarm(folder), _batteries() as levels:
        measured = asyncio.run(_shift(duration_s))
    for robot in ROBOTS:
        measured.append(row(f'{robot}: charges', charges(levels[robot]), '', 'higher', goal=2))
    lowest = min(min(each, default=0.0) for each in levels.values())
    measured += [
        row('lowest battery level', 100 * lowest, '%', 'higher', goal=1),
        row('tracebacks', LOG.read_text().count('Traceback'), '', goal=0),
    ]
    measured = [each | {'name': f'charging: {each["name"]}'} for each in measured]
    if any(each['holds'] is False for each in measured):
        raise SystemExit(f'{table(measured)}\n\na goal was missed; the output is in {LOG}')
    return measured


def charges(levels: Sequence[float]) -> int:
    """Return how often a battery has gained GAIN without falling in between."""
    steps = [after - before for before, after in zip(levels, levels[1:], strict=False)]
    return sum(sum(run) >= GAIN for _, run in groupby(steps, lambda step: step >= 0))


@contextmanager
def _swarm(folder: Path) -> Iterator[None]:
    file = folder / 'swarm.yaml'
    file.write_text(SWARM)
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'sim', str(file), '--ros']
    with LOG.open('w') as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        try:
            deadline = time.monotonic() + WAIT_S
            while 'ready after' not in LOG.read_text():
                if process.poll() is not None or time.monotonic() > deadline:
                    raise RuntimeError(f'the swarm did not start; see {LOG}')
                time.sleep(0.5)
            yield
        finally:
            process.send_signal(signal.SIGINT)


@contextmanager
def _batteries() -> Iterator[dict[str, list[float]]]:
    """Collect each robot's battery levels, as the simulator publishes them."""
    context = Context()
    rclpy.init(context=context)
    node = rclpy.create_node('batteries', context=context)
    levels: dict[str, list[float]] = {robot: [] for robot in ROBOTS}
    for robot, seen in levels.items():

        def take(state: BatteryState, seen: list[float] = seen) -> None:
            seen.append(state.percentage)

        node.create_subscription(BatteryState, f'/{robot}/battery_state', take, 10)
    executor = SingleThreadedExecutor(context=context)
    executor.add_node(node)
    thread = threading.Thread(target=executor.spin)
    thread.start()
    try:
        yield levels
    finally:
        executor.shutdown()
        thread.join()
        destroy_last_node(node)
        context.try_shutdown()


async def _shift(duration_s: float) -> list[dict[str, Any]]:
    async with SwarmClient.connect(ROBOTS) as swarm:
        begun = time.time()
        killed = round((begun + duration_s / 2) / EVERY_S) * EVERY_S
        work = [asyncio.create_task(_transports(swarm, number)) for number in range(len(ROBOTS))]
        late_s = await _kill_leader(swarm, killed)
        await asyncio.sleep(begun + duration_s - time.time())
        # The counts are read midway between two occurrences.
        await asyncio.sleep((EVERY_S / 2 - time.time()) % EVERY_S)
        for each in work:
            if not each.cancel():
                each.result()
        (schedule,) = (await swarm.schedules.list(timeout=WAIT_S)).schedules
        tasks = (await swarm.tasks.list(ended=True, timeout=WAIT_S)).tasks
        ended = time.time()
    due = {_occurrence(at) for at in range(int(begun), int(ended)) if at % EVERY_S == 0}
    rounds = {each.task for each in tasks if each.task.startswith('round@')}
    # One more may have begun while the robots started.
    unexpected = {each for each in rounds - due if each > min(due)}
    attempts = schedule.started + schedule.failed + schedule.skipped
    done = [each.task for each in tasks if each.status is TaskStatus.DONE]
    return [
        row('transports delivered', len({*done} - rounds), '', 'higher', goal=len(ROBOTS)),
        row('scheduled tasks done', len({*done} & rounds), '', 'higher', goal=1),
        row('tasks failed', sum(each.status is TaskStatus.FAILED for each in tasks), '', goal=0),
        row('occurrences due', len(due), '', 'higher'),
        row('occurrences not begun', len(due - rounds), '', goal=0),
        row('occurrences in excess', abs(attempts - len(rounds)) + len(unexpected), '', goal=0),
        row('delay of the occurrence at the kill', late_s, 's', goal=EVERY_S),
    ]


async def _transports(swarm: AsyncioSwarmClient, number: int) -> None:
    """Keep one transport unfinished."""
    chance = random.Random(number)
    for count in range(10**6):
        name, (at, to) = f'load_{number}_{count}', chance.sample(sorted(PLACES), 2)
        added = await swarm.tasks.add(name, at=at, to=to, work=2.0, timeout=WAIT_S)
        if added.status is not Status.DECIDED:
            raise RuntimeError(f'{name} was not added: {added.reason}')
        await swarm.tasks.wait(name)


async def _kill_leader(swarm: AsyncioSwarmClient, at: int) -> float:
    """Kill the leader just before an occurrence; return how late that occurrence begins."""
    await asyncio.sleep(at - 1.0 - time.time())
    leader = (await swarm.status(timeout=WAIT_S)).leader
    pid = int(
        LOG.read_text().rpartition(f'{leader}/consensus_node started, process ')[2].split()[0]
    )
    await asyncio.sleep(at - 0.1 - time.time())
    os.kill(pid, signal.SIGKILL)
    while time.time() < at + WAIT_S:
        if (found := await swarm.tasks.list(_occurrence(at))) and found.tasks:
            break
        await asyncio.sleep(0.2)
    return time.time() - at


def _occurrence(at: int) -> str:
    return f'round@{datetime.fromtimestamp(at, UTC):%Y-%m-%dT%H:%M:%SZ}'
