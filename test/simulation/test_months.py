"""Months of work with nightly power-offs, and the manual's table of what a robot holds."""

import os
from pathlib import Path
import re
import subprocess
import sys

import pytest
from swarm_testing.seeds import BASE
from swarm_testing.simulations.months.bounds import disk_bounds, stream_bound
from swarm_testing.simulations.months.sizes import growing, table_sizes

from swarm_consensus.core.decide.fused_answers import ANSWERS_MAX
from swarm_consensus.core.log.raft_settings import SNAPSHOT_BYTES_MAX, STATE_BYTES_MAX
from swarm_consensus.core.log.state.deduplication import Deduplication
from swarm_consensus.core.log.state.storage_format import STORAGE_FORMAT, rules_of
from swarm_consensus.core.ros.node_log import ENDED_BYTES_MAX
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.features.event_log.settings import StreamSettings, stream_settings
from swarm_consensus.features.mapping.objects.map.identities import REMEMBERED_MAX
from swarm_consensus.features.models.node.worker import CHUNKS_BYTES_MAX

ROOT = Path(__file__).parents[2]
OWN_MOUNTS = ['unshare', '--map-root-user', '--mount']


def run_days(directory, days, seed):
    mount = [*OWN_MOUNTS, 'mount', '-t', 'tmpfs', 'none', directory]
    if problem := subprocess.run(mount, capture_output=True, text=True, check=False).stderr:
        pytest.skip(f'no tmpfs can be mounted here: {problem.strip()}')
    module = [sys.executable, '-m', 'swarm_testing.simulations.months']
    done = subprocess.run(
        [*OWN_MOUNTS, *module, directory, f'--days={days}', f'--seed={seed}'],
        env=os.environ | {'PYTHONHASHSEED': '0', 'PYTHONPATH': os.pathsep.join(sys.path)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, f'seed {seed}:\n{done.stdout}{done.stderr}'


@pytest.mark.slow
def test_everything_is_level_and_answers_after_two_weeks(tmp_path):
    run_days(tmp_path, 14, 1)


@pytest.mark.soak
@pytest.mark.parametrize('seed', range(BASE, BASE + 3))
def test_everything_is_level_and_answers_after_100_days(tmp_path, seed):
    run_days(tmp_path, 100, seed)


def test_checker_tells_a_slow_leak_from_a_table_that_fills_or_cycles():
    table, days = Deduplication(lambda _: 1), []
    for day in range(100):
        if day % 3 == 0:
            table.admit(day, rules_of(STORAGE_FORMAT), f'order {day}', 0, day)
            table.store_outcome('done')
        days.append(table_sizes([table]) | {'full items': min(day, 40), 'log items': day % 20 * 9})
    found = growing(days)
    assert 'Deduplication._cached items' in found and not {'full items', 'log items'} & set(found)


def test_manual_has_the_default_bounds():
    section = (ROOT / 'docs/limits.md').read_text().split('\n## What a robot holds\n')[1]
    rows = re.findall(r'^\| (.+?) \| (.*?) ?\| (.*?) ?\|', section.split('\n## ')[0], re.MULTILINE)
    values = with_defaults({})
    bounds = disk_bounds(values, stream_settings(values))
    bounds['stored memories'] = bounds.pop('memories')
    bounds |= {'other stream': stream_bound(StreamSettings()), 'shared models': CHUNKS_BYTES_MAX}
    figures = [(name, f'{size >> 20:,} MiB', '') for name, size in bounds.items()]
    figures += [
        ('replicated state', '', f'{SNAPSHOT_BYTES_MAX >> 20} MiB'),
        ('shared state', '', f'{bounds["shared state"] >> 20} MiB'),
        ('stored memories', '', f'{2 * values["memory_count_max"]:,} memories'),
        ('`fused`', '', f'{ANSWERS_MAX:,}'),
        ('objects', f'{REMEMBERED_MAX}', ''),
        ('logs of ROS', f'{ENDED_BYTES_MAX // 10**6} MB', ''),
    ]
    for name, on_disk, in_memory in figures:
        ((_, disk, memory),) = [row for row in rows if name in row[0]]
        assert disk.startswith(on_disk) and memory.startswith(in_memory), name
    assert f'from {STATE_BYTES_MAX >> 20} MiB' in section
    optional = ('stored memories', 'pushed model', 'other stream', 'shared models')
    total = sum(size for name, size in bounds.items() if name not in optional)
    assert f'up to {total >> 20:,} MiB' in section
