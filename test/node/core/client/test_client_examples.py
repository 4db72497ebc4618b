"""The examples of the Python client in docs, against three robots."""

from __future__ import annotations

import ast
import asyncio
from collections.abc import Iterator
import contextlib
from pathlib import Path
import textwrap
from typing import Any

import pytest
from swarm_testing.manual import examples
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_swarm

from swarm_consensus.client import AsyncioSwarmClient, SwarmClient

MODULE = 'swarm_consensus.examples.fetch_mission'
YAML = f"""
swarm: manual
robots: 3
consensus:
  missions: ['{MODULE}:fetch']
  activities: ['{MODULE}:drive', '{MODULE}:grip', '{MODULE}:release']
subjects:
  sign: {{labels: [stop, go]}}
  goal:
"""


@pytest.fixture(scope='module')
def swarm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RobotProcesses]:
    with shared_swarm(tmp_path_factory.mktemp('swarm'), YAML) as robots:
        yield robots


async def keep_changing() -> None:
    """Produce events for the examples to watch, and signal `taken` to their missions."""
    async with SwarmClient.connect(robot='robot_2') as client:
        for number in range(1000):
            await client.propose('sign', ('stop', 'go')[number % 2])
            await client.put('task/other', str(number))
            await client.shared.put('robots/robot_2/battery', str(number))
            for mission in ('order_7', 'order_8'):
                await client.signal_mission(mission, 'taken')
            await asyncio.sleep(0.3)


class TakeOne(ast.NodeTransformer):
    """Makes each `async for` loop break after its first event."""

    def visit_AsyncFor(self, node: ast.AsyncFor) -> ast.AsyncFor:  # noqa: N802
        node.body.append(ast.Break())
        return node


async def run(text: str, client: AsyncioSwarmClient) -> list[tuple[object, ...]]:
    """Run an example as the body of a coroutine; returns what it prints."""
    printed: list[tuple[object, ...]] = []
    body = textwrap.indent(text, '    ')
    tree = TakeOne().visit(ast.parse(f'async def example(swarm):\n{body}'))
    names: dict[str, Any] = {'SwarmClient': SwarmClient}
    names['print'] = lambda *values: printed.append(values)
    exec(compile(ast.fix_missing_locations(tree), 'example', 'exec'), names)
    await names['example'](client)
    return printed


@pytest.mark.usefixtures('swarm')
@pytest.mark.parametrize('name', ['python', 'key-value', 'shared-state'])
def test_documented_client_examples_run_against_real_robots(repository: Path, name: str) -> None:
    async def play() -> None:
        changing = asyncio.create_task(keep_changing())
        async with SwarmClient.connect(robot='robot_1') as client:
            # The examples sell this item.
            assert (await client.put('stock/cup', b'3')).done
            for text in examples(repository / 'docs' / f'{name}.md', 'python'):
                if 'await' in text:
                    assert await asyncio.wait_for(run(text, client), WAIT_S)
        changing.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await changing

    asyncio.run(play())
