"""
Traffic by fleet size, and progress on bad links.

    python -m bench.radio [PART ...] [--small] [--plot FILE] [--link LINK]

The parts `fleet`, `beliefs` and `links` count real processes in network namespaces, and need root,
iproute2 and nftables. `channel` and `curve` are simulated. `plot` draws the points that `fleet` and
`curve` have last saved. With `--link`, only the rows with goals for real processes are measured.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator, Mapping, Sequence
import json
from pathlib import Path
import shutil
import sys
from typing import Any, NamedTuple

from bench import radio_simulated
from bench.rows import percentile, row

Rows = list[dict[str, Any]]
PLOT = Path('build/traffic.png')
REAL = ('fleet', 'beliefs', 'links')
PARTS = (*REAL, 'channel', 'curve', 'plot')


class Sizes(NamedTuple):
    """Swarm sizes, the file that stores the plot data between runs, and the link's settings."""

    real: tuple[int, int, int, int]
    simulated: tuple[int, ...]
    points: Path
    link: Mapping[str, Any] = {'link': 'shared'}


FULL = Sizes((3, 10, 20, 40), (3, 5, 10, 20, 40, 70, 100), Path('build/traffic.json'))
SMALL = Sizes((2, 3, 4, 6), (3, 6, 10), Path('build/traffic_small.json'))


def rows(parts: Sequence[str] = PARTS, sizes: Sizes = FULL, plot: Path = PLOT) -> Rows:
    """Measure the parts, printing each row immediately in case a later part fails."""
    if set(parts) & set(REAL):
        require_namespaces()
    result = []
    for part, measure in (
        ('fleet', _fleet), ('beliefs', _beliefs), ('links', _links),
        ('channel', _channel), ('curve', _curve),
    ):  # fmt: skip
        if part in parts:
            print(f'radio: {part} ...', file=sys.stderr)
            for each in measure(sizes):
                print(f'  {each["name"]}: {each["value"]:.4g} {each["unit"]}', file=sys.stderr)
                result.append(each)
    if 'plot' in parts:
        _draw(sizes.points, plot)
    return result


def require_namespaces() -> None:
    """Make the test support importable, and exit if this machine cannot run the real parts."""
    from swarm_testing.namespaces import NamespacesUnavailable
    from swarm_testing.packet_filter import Loopback

    try:
        with Loopback():
            if shutil.which('nft') is None:
                raise NamespacesUnavailable('there is no command `nft`')
    except NamespacesUnavailable as error:
        sys.exit(
            f'this bench needs root, iproute2 and nftables ({error}).\n'
            'The simulated parts run without them: python -m bench.radio channel curve plot'
        )


def _idle_rows(name: str, traffic: Sequence[float], goals: bool) -> Rows:
    return [
        row(f'{name}: packets', traffic[0], '1/s', goal=500 if goals else None),
        row(f'{name}: bytes', traffic[1] / 1e3, 'kB/s', goal=150 if goals else None),
    ]


def _fleet(sizes: Sizes) -> Iterator[dict[str, Any]]:
    from bench.radio_fleet import without_subjects

    few, some, many, most = sizes.real
    shared = sizes.link['link'] == 'shared'
    idle, puts = {}, {}
    for robots in (few, some, many) if shared else (few, many):
        idle[robots], puts[robots] = without_subjects(sizes.link, robots, robots != some)
        yield from _idle_rows(f'{robots} robots idle', idle[robots], goals=robots == many)
    put, name = puts[many], f'one put among {many} robots'
    yield row(f'{name}: packets', put.packets, 'packets', goal=45)
    yield row(f'{name}: bytes', put.size / 1e3, 'kB')
    yield row(f'{name}: p50', put.p50_ms, 'ms')
    yield row(f'{name}: p50 against {few} robots', put.p50_ms / puts[few].p50_ms, 'times', goal=3)
    if not shared:
        return
    _save(sizes.points, 'measured', idle)
    largest = idle[most] = without_subjects(sizes.link, most, False)[0]
    _save(sizes.points, 'measured', idle)
    yield row(f'{most} robots idle: packets', largest.packets, '1/s')
    yield row(f'{most} robots idle: bytes', largest.size / 1e3, 'kB/s')
    own = {n: (idle[n].packets - idle[n].dds_packets) / n for n in (some, most)}
    name = f'idle packets per robot without DDS announcements, {most} against {some} robots'
    yield row(name, own[most] / own[some], 'times', goal=1.5)
    for robots in (some, many, most):
        name, traffic = f'DDS announcements of {robots} robots', idle[robots]
        yield row(f'{name}: packets', traffic.dds_packets, '1/s')
        yield row(f'{name}: bytes', traffic.dds_size / 1e3, 'kB/s')
    # Each participant announces itself to every other, and the simulation omits that traffic.
    robots = sizes.simulated[-1]
    name, factor = f'DDS announcements of {robots} robots, extrapolated', (robots / most) ** 2
    yield row(f'{name}: packets', largest.dds_packets * factor, '1/s')
    yield row(f'{name}: share of 20 Mbit/s', _share(largest.dds_size * factor), '%')


def _beliefs(sizes: Sizes) -> Rows:
    from bench.radio_fleet import BELIEF_HZ, with_subject

    robots = sizes.real[2]
    idle, busy = with_subject(sizes.link, robots)
    name = f'{robots} robots, each with {BELIEF_HZ} beliefs a second'
    return [
        *_idle_rows(f'{robots} robots idle with a committed subject', idle, goals=True),
        row(f'{name}: packets', busy.packets, '1/s', goal=1_500),
        row(f'{name}: bytes', busy.size / 1e3, 'kB/s'),
    ]


def _links(sizes: Sizes) -> Rows:
    from bench import radio_links

    return radio_links.rows(sizes.link)


def _share(bytes_per_second: float) -> float:
    return 100 * 8 * bytes_per_second / radio_simulated.BITS_PER_SECOND


def _channel(sizes: Sizes) -> Iterator[dict[str, Any]]:
    most = sizes.simulated[-1]
    for robots, seconds in ((most // 5, 10), (most // 2, 10), (most, 40)):
        run = radio_simulated.loaded(robots, seconds)
        name = f'{robots} simulated robots, 10 % loss, 5 decisions/s'
        yield row(f'{name}: packets', run.packets, '1/s')
        yield row(f'{name}: share of 20 Mbit/s', _share(run.size), '%', goal=30)
    yield row(f'{name}: to each voter, p99', percentile(run.voters_ms, 99), 'ms', goal=100)
    yield row(f'{name}: to each learner, p99', percentile(run.learners_ms, 99), 'ms', goal=400)
    yield row(f'{name}: missing at a robot', run.missing, 'decisions', goal=0)


def _curve(sizes: Sizes) -> Iterator[dict[str, Any]]:
    idle = {}
    for robots in sizes.simulated:
        idle[robots] = radio_simulated.idle(robots)
        yield from _idle_rows(f'{robots} simulated robots idle', idle[robots], goals=False)
    _save(sizes.points, 'simulated', idle)


def _save(file: Path, source: str, idle: dict[int, Any]) -> None:
    """Save (robots, packets/s, kB/s) of one source, keeping the other's."""
    points = json.loads(file.read_text()) if file.exists() else {}
    points[source] = [(robots, traffic[0], traffic[1] / 1e3) for robots, traffic in idle.items()]
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps(points))


def _draw(file: Path, plot: Path) -> None:
    from matplotlib.figure import Figure

    if not file.exists():
        sys.exit(f'{file} is missing: run the part `fleet` or `curve` first')
    sources = json.loads(file.read_text())
    styles = {'measured': ('o', 'measured'), 'simulated': ('-', 'simulated (no DDS announcements)')}
    ticks = sorted({point[0] for points in sources.values() for point in points})
    figure = Figure(figsize=(9, 4), layout='constrained')
    figure.suptitle('Traffic of a whole idle swarm')
    for axes, column, unit in zip(figure.subplots(1, 2), (1, 2), ('packets', 'kB'), strict=True):
        for source, points in sources.items():
            x, y = ([each[at] for each in points] for at in (0, column))
            style, label = styles[source]
            axes.loglog(x, y, style, color='tab:blue', label=label)
        axes.set(xlabel='robots', ylabel=f'{unit} per second')
        axes.set_xticks(ticks, map(str, ticks))
        axes.set_xticks([], minor=True)
        axes.grid(alpha=0.3)
    figure.legend(*axes.get_legend_handles_labels(), loc='outside lower center', ncols=2)
    plot.parent.mkdir(parents=True, exist_ok=True)
    figure.savefig(plot, dpi=100)
    print(f'plot written to {plot}', file=sys.stderr)


def main() -> None:
    """Run the parts given on the command line."""
    from bench.__main__ import table

    parser = argparse.ArgumentParser(description='Run parts of the radio bench.')
    parser.add_argument('parts', nargs='*', help=f'of {", ".join(PARTS)} (all)')
    parser.add_argument('--small', action='store_true', help='few robots; goals do not apply')
    parser.add_argument('--plot', type=Path, default=PLOT, help=f'file of the plot ({PLOT})')
    parser.add_argument('--link', choices=('shared', 'private', 'zenoh'), default='shared')
    parser.add_argument('--zenoh-config', type=Path, help='to compare the transports of Zenoh')
    given = parser.parse_args()
    if unknown := set(given.parts) - set(PARTS):
        parser.error(f'unknown parts: {", ".join(sorted(unknown))}')
    link = {'link': given.link}
    if given.zenoh_config:
        link['zenoh_config'] = str(given.zenoh_config.resolve())
    parts = given.parts or (PARTS if given.link == 'shared' else REAL)
    if measured := rows(parts, (SMALL if given.small else FULL)._replace(link=link), given.plot):
        print(table(measured))


if __name__ == '__main__':
    main()
