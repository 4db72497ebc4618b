"""Runs one seed, prints each problem, and exits with 1 if there is one."""

from __future__ import annotations

from argparse import ArgumentParser
from collections import Counter, defaultdict
from collections.abc import Iterator
import gc
from pathlib import Path
import random
import sys
import uuid

from swarm_testing.simulations.months.bounds import excesses
from swarm_testing.simulations.months.limits import lower_limits
from swarm_testing.simulations.months.sizes import file_sizes, growing, table_sizes
from swarm_testing.simulations.months.swarm import NightlySwarm
from swarm_testing.simulations.months.work import DailyWork


def problems(root: Path, days: int, seed: int) -> Iterator[str]:
    """Run the days. The last robot works on the first and the last, and is away in between."""
    swarm = NightlySwarm(root, seed)
    crew = swarm.names[:-1]
    work = DailyWork(swarm, crew)
    history = defaultdict(list)
    for day in range(days):
        is_complete = day in (0, days - 1)
        swarm.power_on(day, swarm.names if is_complete else crew)
        work.day = day
        for job in work.jobs():
            try:
                job()
            except AssertionError as error:
                yield f'day {day}, {job.__name__}: {error} (clocks: {swarm.clocks.errors_s})'
        # The largest of each table, since some exist only on the day's leader.
        tables = Counter()
        for name, robot in swarm.robots.items():
            too_large = excesses(robot.folder, robot.values, robot.stream_settings)
            for text in (*robot.warnings, *robot.disk.refusals(), *too_large):
                yield f'day {day}, {name}: {text}'
            roots = robot.runtime, robot.streams, robot.memories, robot.files, robot.mapper.sharing
            workers = robot.training.worker, robot.lookout.scout, swarm.bodies[name].worker.core
            tables |= table_sizes(roots + workers)
            tables |= Counter({'metrics items': robot.metrics.render().count('\n')})
        swarm.power_off()
        if not is_complete:
            history['in memory'].append(tables)
            for name in crew:
                history[name].append(file_sizes(swarm.folders[name]))
    for name, sizes in history.items():
        for table, daily in growing(sizes).items():
            yield f'{name}: {table} grows: {daily[:: max(1, days // 16)]}'


def main() -> int:
    parser = ArgumentParser(description=__doc__)
    parser.add_argument('directory', type=Path, help='an empty directory for the disks')
    parser.add_argument('--days', type=int, default=100)
    parser.add_argument('--seed', type=int, default=1)
    arguments = parser.parse_args()
    lower_limits()
    # Make the jitter of the stores and the ids of the clients reproducible.
    random.seed(arguments.seed)
    uuid.uuid4 = lambda: uuid.UUID(int=random.getrandbits(128))
    # Collections take a noticeable share of the time, and the nights leave little garbage.
    gc.freeze()
    gc.set_threshold(50_000)
    count = 0
    for problem in problems(arguments.directory, arguments.days, arguments.seed):
        print(problem, flush=True)
        count += 1
    return 1 if count else 0


if __name__ == '__main__':
    sys.exit(main())
