"""
Simulated robots for warehouse.py; files store their actions and positions.

The steps run in each robot's consensus_node. This program registers all robots as task workers and
reports their positions. On real robots, the steps are ROS actions and each robot runs its own
worker.
"""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
import json
import math
import os
from pathlib import Path
import time
from typing import Any

from swarm_consensus.client import AssignedTask, SwarmClient
from swarm_consensus.missions import ActivityContext

SPEED_M_S = 4.0
PERIOD_S = 0.1
GATE, GATE_M = (5.0, 4.0), 0.5
# Lock TTL: how long others wait if the holder crashes.
LOCK_S = 15.0
HANDED_OVER, PUT_BACK = 'handed over', 'put back'


def world() -> Path:
    """Return the directory of the simulated world."""
    folder = Path(os.environ.get('WAREHOUSE', 'warehouse'))
    folder.mkdir(parents=True, exist_ok=True)
    return folder


def place(robot: str) -> tuple[float, float]:
    """Return a robot's position."""
    try:
        x, y = json.loads((world() / f'{robot}.json').read_text())
    except FileNotFoundError:
        return 0.0, 0.0
    return x, y


def note(what: str, **more: Any) -> None:
    """Append a ground-truth event to the ledger."""
    line = json.dumps({'t': time.time(), 'what': what, **more})
    with (world() / 'ledger.jsonl').open('a') as ledger:
        ledger.write(f'{line}\n')


# Each item taken from a shelf is a file whose name gives its location. Renaming is atomic, so the
# location is unambiguous even if a robot crashes.


def pieces(order: str, where: str, of: str = '*') -> list[Path]:
    """Return the items of an order that are on a robot, handed over or put back."""
    return sorted(world().glob(f'{order}.{where}.{of}'))


def move_piece(piece: Path, where: str) -> None:
    """Move an item to another location."""
    order, _, taken_by = piece.name.split('.')
    piece.rename(piece.with_name(f'{order}.{where}.{taken_by}'))
    note(where, order=order)


async def go(context: ActivityContext, to: Sequence[float]) -> None:
    """Drive in a straight line from the current position to a target."""
    while (left := math.dist(place(context.robot), to)) > 0:
        await asyncio.sleep(PERIOD_S)
        context.wait(0.0)
        part = min(1.0, SPEED_M_S * PERIOD_S / left)
        x, y = (a + part * (b - a) for a, b in zip(place(context.robot), to, strict=True))
        new = world() / f'{context.robot}.new'
        new.write_text(json.dumps([x, y]))
        new.replace(world() / f'{context.robot}.json')


async def alone(context: ActivityContext, where: str, act: Callable[[], Awaitable[None]]) -> None:
    """Run an action under the lock of a one-robot area; holding the lock closes the area."""
    async with (
        SwarmClient.connect(context.robot, timeout=60) as swarm,
        swarm.lock(where, owner=context.robot, ttl=LOCK_S),
    ):
        note('enter', who=context.robot, where=where)
        try:
            await act()
        finally:
            note('leave', who=context.robot, where=where)


def drive(context: ActivityContext, to: Sequence[float]) -> None:
    """Drive; the gate is between the shelves and the docks."""

    async def way() -> None:
        x, _ = place(context.robot)
        if (x < GATE[0]) != (to[0] < GATE[0]):
            before, behind = sorted((-GATE_M, GATE_M), reverse=x >= GATE[0])
            await go(context, (GATE[0] + before, GATE[1]))
            await alone(context, 'gate', partial(go, context, (GATE[0] + behind, GATE[1])))
        await go(context, to)

    asyncio.run(way())


def pick(context: ActivityContext, order: dict[str, Any]) -> None:
    """Take the item from its shelf."""

    async def take() -> None:
        await asyncio.sleep(0.2)
        # The token is the same for all attempts.
        token = context.token.replace('/', '-').replace('.', '-')
        if not pieces(order['id'], '*', token):
            (world() / f'{order["id"]}.{context.robot}.{token}').touch()
            note('picked', order=order['id'])

    asyncio.run(alone(context, f'shelf/{order["shelf"]}', take))


def hand_over(context: ActivityContext, order: dict[str, Any]) -> None:
    """Hand the item over at the dock."""
    context.wait(0.2)
    if not pieces(order['id'], HANDED_OVER):
        (piece,) = pieces(order['id'], context.robot)
        move_piece(piece, HANDED_OVER)


def put_back(context: ActivityContext, order: dict[str, Any]) -> str:
    """Put the item back if it is on board, and return its final state."""
    if pieces(order['id'], HANDED_OVER):
        return HANDED_OVER
    for piece in pieces(order['id'], context.robot):
        move_piece(piece, PUT_BACK)
    return PUT_BACK


async def serve(robot: str) -> None:
    """Register a robot as a task worker; tasks outside missions are only driven to."""

    async def work(task: AssignedTask) -> None:
        note('task', robot=robot, task=task.task)

    async with SwarmClient.connect(robot, timeout=60) as swarm:
        await swarm.tasks.serve(work, position=lambda: place(robot), speed=SPEED_M_S)


async def serve_all(robots: Sequence[str]) -> None:
    """Serve all robots."""
    async with asyncio.TaskGroup() as group:
        for robot in robots:
            group.create_task(serve(robot))


def main(arguments: Sequence[str] | None = None) -> None:
    """Serve the given robots until Ctrl-C."""
    parser = argparse.ArgumentParser(description='the simulated robots of a warehouse')
    parser.add_argument('robots', nargs='+', help='names of the robots')
    try:
        asyncio.run(serve_all(parser.parse_args(arguments).robots))
    except KeyboardInterrupt:
        pass


if __name__ == '__main__':
    main()
