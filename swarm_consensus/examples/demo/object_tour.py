"""
Demo in which robots search for objects and visit each: `swarm sim FILE --ros --tasks`.

It uses only the public client. It starts a search, and adds a task at each object of the map.

    python -m swarm_consensus.examples.demo.object_tour robot_1 robot_2
"""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Sequence
import signal
import sys
import time

from swarm_consensus.client import (
    AsyncioSwarmClient,
    MapObject,
    QuestionPhase,
    QuestionState,
    SearchPhase,
    SearchState,
    SwarmClient,
    TaskState,
    TaskStatus,
)

# The prefixes of the names of this program's searches and tasks.
SEARCH = 'tour/'
VISIT = 'visit/'
# The longest time limit that a search may have.
SEARCH_LIMIT_S = 86_400.0
# A swarm refuses a search while it starts, so the reason is printed only after this many attempts.
ATTEMPTS = 30
# Minimum existence probability for an object to be worth visiting.
EXISTENCE_MIN = 0.8
# A robot stays at an object for this long.
VISIT_S = 2.0
# The program asks the swarm for its state at this interval.
POLL_S = 1.0
# The robots get this long to appear.
DISCOVERY_S = 60.0


class SearchProgress:
    """
    Starts a search of the whole site, and follows it.

    :ivar search: its newest known state; None until it has started.
    """

    def __init__(self, run: str = '') -> None:
        self.search: SearchState | None = None
        self.questions: Sequence[QuestionState] = ()
        self._name = f'{SEARCH}{run}all'
        self._attempts = 0

    @property
    def share(self) -> float:
        """The part of the floor that cameras have seen."""
        return self.search.share if self.search else 0.0

    @property
    def percent(self) -> int:
        """The `share` in whole percent, rounded down."""
        return self.search.percent if self.search else 0

    async def step(self, swarm: AsyncioSwarmClient) -> bool:
        """Print progress; return whether the search and all second looks have ended."""
        listed = await swarm.search.list()
        share_before = self.share
        for each in listed.searches if listed.has_content else ():
            if each.name == self._name:
                self.search = each
                self.questions = listed.questions
            elif each.name.startswith(SEARCH) and each.phase is SearchPhase.RUNNING:
                # The log still has the search of an interrupted run.
                await swarm.search.cancel(each.name)
        if self.search is None:
            started = await swarm.search.start(name=self._name, limit=SEARCH_LIMIT_S)
            self._attempts += 1
            if self._attempts == ATTEMPTS and started.reason:
                print(f'the search has not started: {started.reason}', flush=True)
            return False
        # Print one line for each tenth of the floor.
        if int(10 * self.share) > int(10 * share_before):
            print(f'{self.percent}% of the floor seen in {self.search.seconds:.0f} s', flush=True)
        looking = any(each.phase is QuestionPhase.OPEN for each in self.questions)
        return self.search.phase is not SearchPhase.RUNNING and not looking


class Tour:
    """
    A visit to each object of the map.

    :param run: prefix of the task names, since the log may contain tasks of earlier runs.
    :ivar tasks: task states as of the last step, by name without the prefix.
    :ivar objects: the likely objects, as of the last step.
    """

    def __init__(self, run: str) -> None:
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
        for name, state in tasks.items():
            changed = name not in self.tasks or self.tasks[name].status is not state.status
            if changed:
                print_visit(name.removeprefix(VISIT), state)
        self.tasks = tasks
        self.objects = objects
        all_have_tasks = len(lasting) == len(objects) and not new
        return all_have_tasks and all(each.status.ended for each in tasks.values())


def described(each: MapObject) -> str:
    """Describe an object's label and position."""
    x, y, _ = each.position
    # Rounding must not turn the probability into 1.00.
    sure = min(each.probabilities[0], 0.99)
    return f'{each.id} is a {each.label} ({sure:.2f}) at {x:.2f}, {y:.2f}'


def print_visit(name: str, state: TaskState) -> None:
    """Print the status of an object's visit if it has started or ended."""
    who = ', '.join(state.robots)
    if state.status is TaskStatus.STARTED:
        print(f'{who} drives to {name}', flush=True)
    elif state.status is TaskStatus.DONE:
        print(f'{who} has visited {name}', flush=True)
    elif state.status.ended:
        print(f'nobody visits {name}: {state.reason}', flush=True)


async def _run(robots: Sequence[str]) -> None:
    run = time.strftime('%H%M%S/')
    progress = SearchProgress(run)
    tour = Tour(run)
    async with SwarmClient.connect(robots, timeout=DISCOVERY_S) as swarm:
        while True:
            search_ended = await progress.step(swarm)
            tour_ended = await tour.step(swarm)
            if search_ended and tour_ended:
                break
            await asyncio.sleep(POLL_S)
    print(f'search complete: {len(tour.objects)} objects, {progress.percent}% seen', flush=True)
    for each in tour.objects:
        print(f'{described(each)}, seen by {", ".join(each.voters)}', flush=True)


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the program; returns the exit code."""
    parser = argparse.ArgumentParser(description='Search for objects, and visit each.')
    parser.add_argument('robots', nargs='*')
    parser.add_argument('--arena', help='no effect: the robots search their site')
    options = parser.parse_args(arguments)
    # Exit cleanly when the simulation sends SIGTERM.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        asyncio.run(_run(options.robots))
    except KeyboardInterrupt:
        pass
    return 0


if __name__ == '__main__':
    sys.exit(main())
