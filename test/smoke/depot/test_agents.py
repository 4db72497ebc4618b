"""Agents: assistants use the swarm through an MCP server, within the grants of swarm.yaml."""

from __future__ import annotations

import asyncio
import json
import os
import socket
import sys

from swarm_testing.monitoring import free_ports
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.processes import ProcessGroup


def is_listening(port: int) -> bool:
    with socket.socket() as connection:
        return connection.connect_ex(('127.0.0.1', port)) == 0


async def test_assistants_share_a_server_and_change_only_what_is_granted(swarm_file, robot_2):
    # This import takes seconds, which only this test should pay.
    from mcp import Client

    port = free_ports()
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'mcp', str(swarm_file)]
    command += ['--robot', 'robot_1', '--port', str(port), '--timeout', str(WAIT_S)]
    with ProcessGroup(dict(os.environ)) as laptop:
        server = laptop.start(command, 'mcp')
        url = server.wait_for_output(f'http://127.0.0.1:{port}/mcp')
        wait_until(lambda: is_listening(port))
        async with Client(url) as one, Client(url) as other:
            calls = [each.call_tool('swarm_status', {}) for each in (one, other)]
            for answer in await asyncio.gather(*calls):
                leader = json.loads(answer.content[0].text)['leader']
                assert leader == (await robot_2.status()).leader
            granted = await one.call_tool('propose', {'subject': 'lights', 'choice': 'off'})
            assert not granted.is_error
            refused = await other.call_tool('propose', {'subject': 'alarm', 'choice': 'off'})
            assert refused.is_error and 'NOT GRANTED' in refused.content[0].text
        assert server.interrupt() in (0, 130)
    assert (await robot_2.read('lights')).decision.choice == 'off'
    assert (await robot_2.read('alarm')).decision is None
