"""
Demo in which robots search for objects and visit each: `swarm sim FILE --ros --tasks`.

It uses only the public client. Each viewpoint and each map object is a task.

    python -m swarm_consensus.examples.demo.object_tour robot_1 robot_2
"""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Sequence
import math
from pathlib import Path
import signal
import sys
import time

from swarm_consensus.client import AsyncioSwarmClient, MapObject, SwarmClient, TaskState, TaskStatus
from swarm_consensus.simulation.embedded.arena import Arena, rooms
from swarm_consensus.simulation.node.pilot import Map
from swarm_consensus.simulation.node.settings import read_arena

SEARCH, VISIT = 'search/', 'visit/'
APART_M = 2.6
# Minimum existence probability for an object to be worth visiting.
EXISTENCE_MIN = 0.8
VISIT_S = 2.0
LOOK_S, DISCOVERY_S = 1.0, 60.0


class Tour:
    """
    The tasks of one search: a task at each viewpoint, and one at each object of the map.

    :param run: prefix of the task names, since the log may contain tasks of earlier runs.
    :ivar places: the viewpoints that the robots can reach.
    :ivar tasks: task states as of the last step, by name without the prefix.
    :ivar objects: the likely objects, as of the last step.
    """

    def __init__(self, arena: Arena, run: str) -> None:
        ways = Map(arena)
        starts = [start[:2] for start in arena.starts.values()]
        self.places = [
            place
            for place in ways.viewpoints(APART_M)
            if not starts or any(math.isfinite(ways.way_m(*place, *start)) for start in starts)
        ]
        self.tasks: dict[str, TaskState] = {}
        self.objects: list[MapObject] = []
        self._run = run

    async def step(self, swarm: AsyncioSwarmClient) -> bool:
        """Add missing tasks and print progress; returns whether all tasks have ended."""
        run = self._run
        found = await swarm.objects()
        listed = await swarm.tasks.list(prefix=run, ended=True)
        if not (found.status.answered and listed.status.answered):
            return False
        tasks = {each.task.removeprefix(run): each for each in listed.tasks}
        objects = [each for each in found.objects if sum(each.probabilities) > EXISTENCE_MIN]
        # An object that disappears within one step gets no task.
        before = {each.id for each in self.objects}
        lasting = [each for each in objects if each.id in before]
        new = [
            each
            for each in lasting
            if not any(f'{VISIT}{name}' in tasks for name in (each.id, *each.aliases))
        ]
        # A task that is not accepted is retried in the next step.
        for each in new:
            await swarm.tasks.add(f'{run}{VISIT}{each.id}', at=each.id, work=VISIT_S)
        for number, place in enumerate(self.places):
            if f'{SEARCH}{number}' not in tasks:
                # Worth less than an object, so robots visit objects first.
                await swarm.tasks.add(f'{run}{SEARCH}{number}', *place, worth=0.5)
        for name, state in tasks.items():
            changed = name not in self.tasks or self.tasks[name].status is not state.status
            if changed and (name.startswith(VISIT) or state.status is TaskStatus.FAILED):
                tell(name.removeprefix(VISIT), state)
        self.tasks, self.objects = tasks, objects
        ended = sum(each.status.ended for each in tasks.values())
        return len(lasting) == len(objects) and not new and ended == len(tasks) >= len(self.places)


def described(each: MapObject) -> str:
    """Describe an object's label and position."""
    x, y, _ = each.position
    return f'{each.id} is a {each.label} ({each.probabilities[0]:.2f}) at {x:.2f}, {y:.2f}'


def tell(name: str, state: TaskState) -> None:
    """Print the status of an object's visit if it has started or ended."""
    who = ', '.join(state.robots)
    if state.status is TaskStatus.STARTED:
        print(f'{who} drives to {name}', flush=True)
    elif state.status is TaskStatus.DONE:
        print(f'{who} has visited {name}', flush=True)
    elif state.status.ended:
        print(f'nobody visits {name}: {state.reason}', flush=True)


async def _run(robots: Sequence[str], arena: Arena) -> None:
    tour = Tour(arena, f'{time.strftime("%H%M%S")}/')
    async with SwarmClient.connect(robots, timeout=DISCOVERY_S) as swarm:
        while not await tour.step(swarm):
            await asyncio.sleep(LOOK_S)
    print(f'search complete: {len(tour.objects)} objects', flush=True)
    for each in tour.objects:
        print(f'{described(each)}, seen by {", ".join(each.voters)}', flush=True)


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the program; returns the exit code."""
    parser = argparse.ArgumentParser(description='Search for objects, and visit each.')
    parser.add_argument('robots', nargs='*')
    parser.add_argument('--arena', type=Path, help='floor plan (default: the four rooms)')
    options = parser.parse_args(arguments)
    arena = read_arena(options.arena.expanduser()) if options.arena else Arena(rooms(), (), {})
    # Exit cleanly when the simulation sends SIGTERM.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        asyncio.run(_run(options.robots, arena))
    except KeyboardInterrupt:
        pass
    return 0


if __name__ == '__main__':
    sys.exit(main())
