"""
Run the benchmarks, print a table and write build/bench.json.

The file keeps the results of earlier runs, because a full run takes hours and benchmarks can be
rerun individually. Each result records its time, commit and machine.
"""

from __future__ import annotations

import importlib
import json
import os
from pathlib import Path
import platform
import subprocess
import sys
import time
from typing import Any

# Benchmark modules in execution order; each defines rows().
MODULES = {
    'detection': 'bench.detection',
    'detector_worlds': 'bench.detector_worlds',
    'frames': 'bench.frames.cost',
    'tracking': 'bench.features.objects.tracking',
    'objects': 'bench.features.objects.objects',
    'calibration': 'bench.features.objects.calibration',
    'shared_mistakes': 'bench.shared_mistakes',
    'decision': 'bench.decision',
    'live_decision': 'bench.live_decision',
    'subscriber': 'bench.subscriber',
    'presence': 'bench.presence',
    'zones': 'bench.zones',
    'robot_cost': 'bench.robot_cost',
    'raft_dds': 'bench.raft_dds',
    'raft_disk': 'bench.raft_disk',
    'client': 'bench.client',
    'subjects': 'bench.subjects',
    'refusals': 'bench.refusals',
    'demo': 'bench.demo',
    'appends': 'bench.features.event_log.appends',
    'objects_latency': 'bench.features.objects.objects_latency',
    'robot_memory': 'bench.robot_memory',
    'disk_writes': 'bench.disk_writes',
    'snapshots': 'bench.snapshots',
    'accuracy': 'bench.evaluation.accuracy',
    'fleet': 'bench.evaluation.fleet',
    'fleet_simulated': 'bench.evaluation.fleet_simulated',
    'levels': 'bench.evaluation.levels',
    'recovery': 'bench.evaluation.recovery',
    'recovery_simulated': 'bench.evaluation.recovery_simulated',
    'recall': 'bench.features.recall.recall',
    'recall_search': 'bench.features.recall.recall_search',
    'stop': 'bench.features.stop.stop',
    'fusion_rounds': 'bench.fusion_rounds',
    'radio': 'bench.radio',
    'loss': 'bench.loss',
    'lossy_write': 'bench.lossy_write.comparison',
    'congestion': 'bench.congestion',
    'wifi': 'bench.wifi.table',
    'wifi_leader': 'bench.wifi.leader',
    'wifi_model': 'bench.wifi.calibration',
    'link': 'bench.link',
    'stations': 'bench.features.stations.stations',
    'dashboard': 'bench.dashboard',
    'http_api': 'bench.http_api',
    'models': 'bench.features.models.models',
    'rollout': 'bench.features.models.rollout',
    'blind_camera': 'bench.blind_camera',
    'missions': 'bench.features.missions.missions',
    'search': 'bench.search',
    'second_look': 'bench.features.search.second_look',
    'site': 'bench.features.site.site',
    'routes': 'bench.features.routes.routes',
    'throughput': 'bench.features.routes.throughput',
    'door': 'bench.features.routes.door',
    'small_room': 'bench.features.tasks.small_room',
    'localization': 'bench.features.routes.localization',
    'people': 'bench.features.routes.people',
    'charging': 'bench.features.charging.charging',
    'sizes': 'bench.features.site.sizes',
    'batteries': 'bench.features.charging.batteries',
    'backlog': 'bench.features.tasks.backlog',
    'assignment': 'bench.features.tasks.assignment',
    'estimates': 'bench.features.tasks.estimates',
    'closure': 'bench.features.tasks.closure',
    'shift': 'bench.features.tasks.shift',
}
OUTPUT = Path('build/bench.json')
BUSY_SHARE = 0.5


def machine() -> dict[str, Any]:
    """Return a description of this machine."""
    lines = (line.partition(':') for line in Path('/proc/cpuinfo').read_text().splitlines())
    cpu = {name.strip(): text.strip() for name, _, text in lines}
    # A virtual machine gives processors of very different speeds the same name.
    clock = f' at {float(cpu["cpu MHz"]) / 1000:.1f} GHz' if 'cpu MHz' in cpu else ''
    return {
        'cpu': cpu.get('model name', '') + clock,
        'cores': os.cpu_count(),
        'load_1min': os.getloadavg()[0],
        'system': platform.platform(),
        'python': platform.python_version(),
        'rmw': os.environ.get('RMW_IMPLEMENTATION', 'default'),
        'time': time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime()),
    }


def commit() -> str:
    """Return the current commit, with `+` if files are modified, or '' if unknown."""

    def git(*arguments: str) -> str:
        command = ['git', *arguments]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout

    try:
        head = git('rev-parse', '--short=12', 'HEAD').strip()
        # The evaluation changes its own pages and data.
        own = (':!docs/performance*', ':!bench/results')
        changed = git('status', '--porcelain', '--untracked-files=no', *own)
    except (OSError, subprocess.CalledProcessError):
        return ''  # Not a git checkout, or git is missing.
    return head + ('+' if changed else '')


def earlier(file: Path) -> dict[str, Any]:
    """
    Return the results of earlier runs, by benchmark name.

    A file in an unknown format is renamed, with a warning.
    """
    if not file.exists():
        return {}
    try:
        parts = json.loads(file.read_text())['benches']
        for name in parts:
            parts[name]['rows'][0]['name']
    except (ValueError, KeyError, TypeError, IndexError):
        aside = file.with_suffix('.json.old')
        file.replace(aside)
        print(f'{file} is not of this bench; it is {aside} now', file=sys.stderr)
        return {}
    return parts  # type: ignore[no-any-return]


def keep(file: Path, name: str, part: dict[str, Any]) -> None:
    """Save one result along with those of earlier runs, in execution order."""
    parts = earlier(file)
    parts[name] = part
    ordered = {known: parts[known] for known in MODULES if known in parts}
    file.parent.mkdir(parents=True, exist_ok=True)
    # Write atomically: the file holds hours of measurements.
    whole = file.with_suffix('.json.new')
    whole.write_text(json.dumps({'benches': ordered}, indent=2) + '\n')
    whole.replace(file)


def table(rows: list[dict[str, Any]]) -> str:
    """Return the rows as aligned text."""
    lines = [('figure', 'value', 'unit', 'goal', 'holds', 'beside', 'ratio')]
    for row in rows:
        beside = row.get('floor', row.get('peer_value'))
        against = ''
        if beside is not None:
            against = f'{row.get("peer", "floor")} {beside:.4g}'
        sign = '<=' if row['better'] == 'lower' else '>='
        goal = '' if row['goal'] is None else f'{sign} {row["goal"]:g}'
        holds = '' if row['holds'] is None else ('yes' if row['holds'] else 'NO')
        ratio = '' if row.get('ratio') is None else f'{row["ratio"]:.3g}'
        lines.append((row['name'], f'{row["value"]:.4g}', row['unit'], goal, holds, against, ratio))
    widths = [max(len(line[column]) for line in lines) for column in range(len(lines[0]))]
    return '\n'.join(
        '  '.join(cell.ljust(width) for cell, width in zip(line, widths, strict=True)).rstrip()
        for line in lines
    )


def main() -> int:
    """Run the benchmarks listed in the ONLY variable (comma-separated), or all."""
    wanted = [name for name in os.environ.get('ONLY', '').split(',') if name] or list(MODULES)
    unknown = [name for name in wanted if name not in MODULES]
    if unknown:
        print(f'no bench named {", ".join(unknown)}; there are {", ".join(MODULES)}')
        return 2
    load, cores = os.getloadavg()[0], os.cpu_count() or 1
    if load > BUSY_SHARE * cores:
        print(f'this machine is busy (load {load:.1f} on {cores} cores): what waits for a CPU '
              'is measured too long, and some more than others', file=sys.stderr)  # fmt: skip
    rows: list[dict[str, Any]] = []
    for name in wanted:
        print(f'measuring {name} ...', file=sys.stderr, flush=True)
        where, begun = {'commit': commit(), **machine()}, time.monotonic()
        measured = importlib.import_module(MODULES[name]).rows()
        if measured:
            keep(OUTPUT, name, {**where, 'seconds': time.monotonic() - begun, 'rows': measured})
        rows += measured
    print(table(rows))
    print(f'\nwritten to {OUTPUT}, beside what earlier runs have measured')
    return 0


if __name__ == '__main__':
    sys.exit(main())
