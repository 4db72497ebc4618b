"""
Run the parts in the ONLY variable (comma-separated) or all, and write the result pages.

Each part runs in its own process and is saved as it ends, so a failure loses no other part.
"""

from __future__ import annotations

import argparse
from contextlib import suppress
import importlib
import inspect
import os
from pathlib import Path
import shutil
import signal
import subprocess
import sys
import time

from bench.__main__ import MODULES, commit, machine, table
from bench.evaluation import page, plots
from bench.evaluation.results import PARTS, Results

# More than twice the time of the longest part on two quiet cores.
PART_S = 2_000
CLEAN_UP_S = 30
PACKAGES = {
    'etcd': 'etcd-server',
    'redis-server': 'redis-server',
    'ip': 'iproute2',
    'nft': 'nftables',
}


def unmet_needs(part: str) -> str:
    """Return what this machine lacks for a part and how to get it, or ''."""
    lacking = []
    for need in PARTS[part]:
        if need == 'root':
            if os.geteuid() != 0:
                lacking.append('root, for network namespaces')
        elif shutil.which(need) is None:
            lacking.append(f'{need} on the PATH: apt install {PACKAGES[need]}')
    return f'needs {", and ".join(lacking)}' if lacking else ''


def busy_share() -> float:
    """Return the share of all cores that is in use during half a second."""

    def ticks() -> tuple[int, int]:
        counts = [int(each) for each in Path('/proc/stat').read_text().split()[1:9]]
        return sum(counts), counts[3] + counts[4]  # All, and idle or waiting for I/O.

    before = ticks()
    time.sleep(0.5)
    total, idle = (now - then for now, then in zip(ticks(), before, strict=True))
    return round(1 - idle / total, 2)


def measure(results: Results, part: str, short: bool) -> None:
    """Measure a part in this process, and save it."""
    circumstances = {'commit': commit(), **machine(), 'busy_share': busy_share()}
    began = time.monotonic()
    rows = importlib.import_module(MODULES[part]).rows
    short = short and 'rounds' in inspect.signature(rows).parameters
    measured = rows(rounds=1) if short else rows()
    seconds = round(time.monotonic() - began)
    results.save(part, {**circumstances, 'short': short, 'seconds': seconds, 'rows': measured})
    print(table(measured), flush=True)


def run(command: list[str], limit_s: float = PART_S) -> str:
    """Run a part's process, and return the cause of its failure or ''."""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True) as process:
        try:
            code = process.wait(limit_s)
            return f'exit code {code}' if code else ''
        except subprocess.TimeoutExpired:
            return f'timeout after {limit_s:g} s'
        finally:
            if process.poll() is None:
                # The part stops its robots and removes its network namespaces.
                process.send_signal(signal.SIGINT)
                with suppress(subprocess.TimeoutExpired):
                    process.wait(CLEAN_UP_S)
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def run_parts(results: Results, parts: list[str], short: bool) -> None:
    """Measure the parts one after another, and record the failures."""
    unmet = {part: needs for part in parts if (needs := unmet_needs(part))}
    for part, needs in unmet.items():
        print(f'{part} will not be measured: it {needs}', file=sys.stderr)
    began = time.monotonic()
    for number, part in enumerate(parts, 1):
        minutes = (time.monotonic() - began) / 60
        print(f'\n[{number}/{len(parts)}] {part}, after {minutes:.1f} min', flush=True)
        command = [sys.executable, '-m', 'bench.evaluation', '--child', part]
        if failure := unmet.get(part) or run(command + ['--short'] * short):
            print(f'{part} failed: {failure}', file=sys.stderr)
            results.save(part, results.of(part) | {'failed': failure})


def main() -> int:
    """Return 1 if the page lacks a figure. A missed goal is a result, and no failure."""
    parser = argparse.ArgumentParser(prog='python -m bench.evaluation', description=__doc__)
    parser.add_argument('--short', action='store_true', help='one round of each part')
    parser.add_argument('--page-only', action='store_true', help='use only the stored data')
    parser.add_argument('--child', choices=PARTS, help=argparse.SUPPRESS)
    given = parser.parse_args()
    # A background job inherits an ignored SIGINT, and so would the robots.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    results = Results()
    if given.child:
        measure(results, given.child, given.short)
        return 0
    parts = [name for name in os.environ.get('ONLY', '').split(',') if name] or list(PARTS)
    if unknown := [name for name in parts if name not in PARTS]:
        parser.error(f'no part named {", ".join(unknown)}; there are {", ".join(PARTS)}')
    try:
        if not given.page_only:
            run_parts(results, parts, given.short)
    finally:
        for file in page.PAGES:
            file.write_text(page.rewritten(file.read_text(), results))
            print(f'written: {file}')
        plots.draw_all(results)
    problems = results.problems()
    for part, problem in problems.items():
        print(f'{part} {problem}', file=sys.stderr)
    if problems:
        print(f'to measure again: make evaluation ONLY={",".join(problems)}', file=sys.stderr)
    return 1 if problems else 0


if __name__ == '__main__':
    sys.exit(main())
