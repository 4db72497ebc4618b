"""The CPU time that a real robot needs to capture topics into its event log."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
import time
from typing import Any

from std_msgs.msg import String

from bench.as_tested import process_group
from bench.robot_cost import cpu_seconds
from bench.rows import row
from swarm_consensus.client import SwarmClient

RECORD_BYTES, GOAL_PERCENT = 100, 5.0
TOPICS, RATE_HZ, CAPTURE_S = 10, 100, 10
WAIT_S = 60.0


def _publish(publishers: list[Any], seconds: int) -> None:
    """Publish on the topics at staggered times, as sensors do."""
    message, begun_s = String(data='x' * RECORD_BYTES), time.monotonic()
    for number in range(seconds * RATE_HZ * TOPICS):
        time.sleep(max(0.0, begun_s + number / (RATE_HZ * TOPICS) - time.monotonic()))
        publishers[number % TOPICS].publish(message)


async def _wait_for_records(streams: list[str], count: int) -> None:
    async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client, asyncio.timeout(WAIT_S):
        for stream in streams:
            while (await client.log.read(stream, new=True)).end < count:
                await asyncio.sleep(0.1)


def capture_row() -> dict[str, Any]:
    """Measure the CPU time that topic capture adds to an idle robot."""
    streams = [f'topic_{number}' for number in range(TOPICS)]
    with process_group() as group:
        from swarm_testing.robot_processes import RobotProcesses
        from swarm_testing.swarm_probe import SwarmProbe

        parameters = {'streams': streams, **{f'stream.{name}.topic': name for name in streams}}
        pid = RobotProcesses(group, 1, parameters).start('robot_1').pid

        def percent(during: Callable[[], None]) -> float:
            begun_s, before_s = time.monotonic(), cpu_seconds(pid)
            during()
            return 100 * (cpu_seconds(pid) - before_s) / (time.monotonic() - begun_s)

        with SwarmProbe(['robot_1']) as probe:
            probe.wait_until_ready()
            idle = percent(lambda: time.sleep(CAPTURE_S / 2))
            publishers = [
                probe.node.create_publisher(String, f'/robot_1/{name}', RATE_HZ) for name in streams
            ]
            probe.wait_for(lambda: all(each.get_subscription_count() for each in publishers))
            _publish(publishers, 2)
            busy = percent(lambda: _publish(publishers, CAPTURE_S))
            # The figure is valid only if every message was captured.
            asyncio.run(_wait_for_records(streams, (2 + CAPTURE_S) * RATE_HZ))
    return row('capturing ten topics at 100 Hz', busy - idle, '% of a core', goal=GOAL_PERCENT)
