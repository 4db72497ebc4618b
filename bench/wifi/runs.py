"""Runs commands of this package in parallel processes, because a process has only one ns-3."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
import json
import os
import subprocess
import sys
from typing import Any

from swarm_testing.wifi.channels import OpenChannel, fast_channel

from bench.wifi.library import BUILD
from bench.wifi.ns3_channel import Ns3Channel

RADIOS: dict[str, OpenChannel] = {'ns3': Ns3Channel, 'fast': fast_channel}
# An infinite time in the JSON of a run.
NEVER = 'never'


def run_all(module: str, runs: Mapping[str, Sequence[str]]) -> dict[str, dict[str, Any]]:
    """
    Run a module once for each list of arguments, and return the JSON that each run printed.

    As many run at once as there are cores, or as the variable JOBS says. Each result is also saved
    as build/wifi/NAME.json.

    :param runs: the arguments by name, in the order in which the runs start.
    :raises subprocess.CalledProcessError: a run failed; its message is on stderr.
    """
    BUILD.mkdir(parents=True, exist_ok=True)
    pool = ThreadPoolExecutor(int(os.environ.get('JOBS') or len(os.sched_getaffinity(0))))
    names = {pool.submit(_run, module, arguments): name for name, arguments in runs.items()}
    results = {}
    try:
        for future in as_completed(names):
            name, line = names[future], future.result()
            (BUILD / f'{name}.json').write_text(line)
            results[name] = json.loads(line.replace(json.dumps(NEVER), 'Infinity'))
            print(f'  {len(results)}/{len(runs)} {name}: {line[:200].strip()}', file=sys.stderr)
    finally:
        pool.shutdown(cancel_futures=True)
    return results


def _run(module: str, arguments: Sequence[str]) -> str:
    command = [sys.executable, '-m', module, *arguments]
    return subprocess.check_output(command, cwd=BUILD.parents[1], text=True)
