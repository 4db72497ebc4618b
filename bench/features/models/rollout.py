"""
A push of a 25 MB detector to five robot processes at 10 % packet loss, while they decide.

robot_5 is off until the others have switched. The decisions are those of bench/loss.py.
"""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
import hashlib
import json
import math
from pathlib import Path
import tempfile
import time
from typing import Any

from swarm_testing.fleet import beyond_loopback
from swarm_testing.namespaces import Namespaces
from swarm_testing.onnx_models import with_ballast
from swarm_testing.packet_filter import lose
from swarm_testing.robot_processes import RobotProcesses

from bench.as_tested import process_group
from bench.evaluation import levels
from bench.loss import DISCOVERY_S, PERIOD_S, probe_decisions
from bench.radio import require_namespaces
from bench.radio_hosts import client_on
from bench.rows import percentile, row

DETECTOR = Path(__file__).parents[3] / 'models' / 'object_detector.onnx'
LABELS = ['box', 'drum', 'sphere', 'pylon']
SWARM = {
    'swarm': 'rollout',
    'robots': 5,
    'inference': [{'task': 'detection', 'model': str(DETECTOR)}],
    'subjects': levels.policies({'sign': 'committed'}),
}
LOSS_PERCENT = 10
BEFORE_S = 30
# The probes run for this long after the push has begun.
PUSH_S = 240
CATCH_UP_S = 600


async def _push(client: Any, file: Path) -> None:
    (await client.rollout.push(DETECTOR.stem, file, labels=LABELS)).raise_for_status()


async def _wait_for_runners(client: Any, count: int, file: Path) -> None:
    sha256 = hashlib.sha256(file.read_bytes()).hexdigest()
    async with asyncio.timeout(CATCH_UP_S):
        while True:
            found = await client.rollout.list()
            if found.has_content and sum(x.sha256 == sha256 for x in found.runners) >= count:
                return
            await asyncio.sleep(0.5)


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    require_namespaces()
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        hosts = stack.enter_context(Namespaces(SWARM['robots']))
        group = stack.enter_context(process_group())
        stack.enter_context(beyond_loopback(group))
        file = with_ballast(DETECTOR, directory / 'large.onnx', size=24_000_000)
        network = {'discovery': 'subnet', 'transport': 'udp', 'open': True}
        (directory / 'swarm.yaml').write_text(json.dumps(SWARM | {'network': network}))
        robots = RobotProcesses.from_file(group, directory / 'swarm.yaml')
        robots.start_all(hosts=hosts)
        calls = {
            x: stack.enter_context(client_on(hosts, n, x)) for n, x in enumerate(robots.names[:-1])
        }
        operator = stack.enter_context(client_on(hosts, 0, 'robot_1'))
        for call in (operator, *calls.values()):
            call(_wait_for_runners, 5, DETECTOR)
        robots.kill(['robot_5'])
        for host in range(hosts.count):
            lose(hosts, host, LOSS_PERCENT)

        first_s = time.monotonic() + 2 * DISCOVERY_S
        count = int((BEFORE_S + PUSH_S) / PERIOD_S)
        schedule = {f'sign/{number}': first_s + number * PERIOD_S for number in range(count)}
        pool = stack.enter_context(ThreadPoolExecutor(len(calls)))
        probes = [pool.submit(call, probe_decisions, x, schedule) for x, call in calls.items()]
        pushed_s = first_s + BEFORE_S
        time.sleep(pushed_s - time.monotonic())
        operator(_push, file)
        operator(_wait_for_runners, 4, file)
        switched_s = time.monotonic()
        robots.start('robot_5', hosts=hosts)
        operator(_wait_for_runners, 5, file)
        catch_up_s = time.monotonic() - switched_s
        answers = [probe.result() for probe in probes]

    def p95_ms(start_s: float, end_s: float) -> float:
        took_s = [
            min(levels.DEADLINE_S, max(each.get(subject, math.inf) for each in answers) - at_s)
            for subject, at_s in schedule.items()
            if start_s <= at_s < end_s
        ]
        return 1e3 * percentile(took_s, 95)

    before_ms = p95_ms(first_s, pushed_s)
    return [
        row('push until four robots run it', switched_s - pushed_s, 's'),
        row('start of the fifth until it runs it', catch_up_s, 's'),
        row(
            'decisions during the push, p95',
            p95_ms(pushed_s, switched_s),
            'ms',
            goal=2 * before_ms,
            floor=before_ms,
        ),
    ]
