"""
Print where the time of a test run went: `python build_support/show_costs.py [FILE...]`.

The files are those of pytest's option `--costs` (test/support/swarm_testing/costs.py). The last
line about a test counts.
"""

from __future__ import annotations

import argparse
from collections import defaultdict
from collections.abc import Callable, Iterable
from dataclasses import dataclass
import json
from pathlib import Path

# The Makefile writes one file here for each of its test targets.
DIRECTORY = Path(__file__).resolve().parents[1] / 'build' / 'test-costs'


@dataclass(frozen=True)
class Cost:
    """The measurement of one test."""

    test: str
    outcome: str
    wall_s: float
    cpu_s: float


def read(files: Iterable[Path]) -> list[Cost]:
    """Return the last measurement of each test."""
    costs = [Cost(**json.loads(line)) for file in files for line in file.read_text().splitlines()]
    return list({cost.test: cost for cost in costs}.values())


def table(title: str, costs: list[Cost], group_of: Callable[[str], str], rows_max: int) -> str:
    """Return the groups of tests that used the most CPU time."""
    groups: dict[str, list[Cost]] = defaultdict(list)
    for cost in costs:
        groups[group_of(cost.test)].append(cost)
    cpu_s = {name: sum(cost.cpu_s for cost in group) for name, group in groups.items()}
    lines = [f'  CPU s  wall s   tests  {title}']
    for name in sorted(groups, key=cpu_s.__getitem__, reverse=True)[:rows_max]:
        wall_s = sum(cost.wall_s for cost in groups[name])
        lines.append(f'{cpu_s[name]:7.1f} {wall_s:7.1f} {len(groups[name]):7}  {name}')
    return '\n'.join(lines)


def main() -> None:
    """Run from the command line."""
    parser = argparse.ArgumentParser(description='Print where the time of a test run went.')
    parser.add_argument('files', nargs='*', type=Path, default=sorted(DIRECTORY.glob('*')))
    parser.add_argument('--rows', type=int, default=15, help='of each table')
    parser.add_argument('--only', default='', help='only tests whose id starts with this')
    options = parser.parse_args()
    costs = [cost for cost in read(options.files) if cost.test.startswith(options.only)]
    if not costs:
        raise SystemExit('No such test was measured. Run `make test` or `make test-all` first.')
    groupings: dict[str, Callable[[str], str]] = {
        'directory': lambda test: '/'.join(test.split('/')[:2]),
        'file': lambda test: test.partition('::')[0],
        'test': lambda test: test.partition('[')[0],
    }
    tables = [table(title, costs, group_of, options.rows) for title, group_of in groupings.items()]
    print('\n\n'.join(tables))


if __name__ == '__main__':
    main()
