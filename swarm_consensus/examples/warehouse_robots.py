"""
The robots of warehouse.py, simulated: what they do, and where they are, stands in files.

The steps run in the consensus_node of each robot. This program says for all of them that they take
tasks, and where they are. On real robots the steps are ROS actions of theirs, and a program on each
says so.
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
from swarm_consensus.nodes.mission_activities import ActivityContext

SPEED_M_S = 4.0
PERIOD_S = 0.1
GATE, GATE_M = (5.0, 4.0), 0.5
# Whoever has a lock and dies keeps the others waiting for so long.
LOCK_S = 15.0
HANDED_OVER, PUT_BACK = 'handed over', 'put back'


def world() -> Path:
    """Return the folder of the simulated world."""
    folder = Path(os.environ.get('WAREHOUSE', 'warehouse'))
    folder.mkdir(parents=True, exist_ok=True)
    return folder


def place(robot: str) -> tuple[float, float]:
    """Return where a robot is."""
    try:
        x, y = json.loads((world() / f'{robot}.json').read_text())
    except FileNotFoundError:
        return 0.0, 0.0
    return x, y


def note(what: str, **more: Any) -> None:
    """Write into the ledger what has really happened."""
    line = json.dumps({'t': time.time(), 'what': what, **more})
    with (world() / 'ledger.jsonl').open('a') as ledger:
        ledger.write(f'{line}\n')


# Each piece that was ever taken from a shelf is a file, whose name says where it is. It is renamed
# in one go, so a robot that dies leaves no doubt about it.


def pieces(order: str, where: str, of: str = '*') -> list[Path]:
    """Return the pieces of an order that are on a robot, handed over, or put back."""
    return sorted(world().glob(f'{order}.{where}.{of}'))


def move_piece(piece: Path, where: str) -> None:
    """Have a piece at another place."""
    order, _, taken_by = piece.name.split('.')
    piece.rename(piece.with_name(f'{order}.{where}.{taken_by}'))
    note(where, order=order)


async def go(context: ActivityContext, to: Sequence[float]) -> None:
    """Go straight to a place, from where the robot is now."""
    while (left := math.dist(place(context.robot), to)) > 0:
        await asyncio.sleep(PERIOD_S)
        context.wait(0.0)
        part = min(1.0, SPEED_M_S * PERIOD_S / left)
        x, y = (a + part * (b - a) for a, b in zip(place(context.robot), to, strict=True))
        new = world() / f'{context.robot}.new'
        new.write_text(json.dumps([x, y]))
        new.replace(world() / f'{context.robot}.json')


async def alone(context: ActivityContext, where: str, act: Callable[[], Awaitable[None]]) -> None:
    """Do something where there is room for one robot, and for none while somebody has closed it."""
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
        # The same for all attempts.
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
    """Put the item back, if it is on board; returns what became of it."""
    if pieces(order['id'], HANDED_OVER):
        return HANDED_OVER
    for piece in pieces(order['id'], context.robot):
        move_piece(piece, PUT_BACK)
    return PUT_BACK


async def serve(robot: str) -> None:
    """Say that a robot takes tasks; those that are no part of a mission are only driven to."""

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
    """Serve all robots that are named until Ctrl-C."""
    parser = argparse.ArgumentParser(description='the simulated robots of a warehouse')
    parser.add_argument('robots', nargs='+', help='names of the robots')
    try:
        asyncio.run(serve_all(parser.parse_args(arguments).robots))
    except KeyboardInterrupt:
        pass


if __name__ == '__main__':
    main()
