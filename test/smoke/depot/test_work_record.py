"""The record of work: a verb lists an order with its requester and its times."""

import asyncio
import json

from swarm_testing.polling import wait_until
from swarm_testing.smoke_swarms import run_command


def order_on_record(name):
    rows = json.loads(run_command(f'swarm history --since 1h --kind order --text {name} --json'))
    return next((row for row in rows['items'] if row['asked_by'] and row['ended_at']), None)


async def test_cancelled_order_is_on_record_with_its_requester(robot_1, robot_2):
    assert (await robot_1.tasks.add('recorded', 1.0, 2.0, capabilities=['crane'])).done
    assert (await robot_2.tasks.cancel('recorded', 'not needed')).done
    row = await asyncio.to_thread(wait_until, lambda: order_on_record('recorded'))
    assert (row['status'], row['reason'], row['through']) == ('CANCELLED', 'not needed', 'robot_1')
    assert row['ordered_at'] and row['at'] == '(1.0, 2.0)'
