"""`make fuzz`: fuzzes each target in a process of its own, and prints what it found."""

from __future__ import annotations

import argparse
from pathlib import Path
import re
import resource
import shutil
import subprocess
import sys

from fuzz import corpus
from fuzz.targets import NAMES

BUILD = Path(__file__).resolve().parents[2] / 'build' / 'fuzz'


def _cpu_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def fuzz(name: str, seconds: int) -> bool:
    """Fuzz one target, continuing from the inputs of earlier runs; return whether it is clean."""
    folder = BUILD / name
    findings, log = folder / 'findings', folder / 'log'
    (folder / 'inputs').mkdir(parents=True, exist_ok=True)
    if findings.exists():
        shutil.rmtree(findings)
    findings.mkdir()
    print(f'{name}: {seconds} s, progress in {log}', flush=True)
    options = [f'-max_total_time={seconds}', f'-artifact_prefix={findings}/', f'{folder}/inputs']
    before_s = _cpu_s()
    with log.open('w') as output:
        command = [sys.executable, '-m', 'fuzz.engine', name, str(folder), *options]
        code = subprocess.call(command, stdout=output, stderr=output)
    progress = re.findall(r'^#(\d+)\s+\w+\s+cov: (\d+)', log.read_text(errors='replace'), re.M)
    if progress:
        print(
            f'{name}: {int(progress[-1][0]):,} executions in {_cpu_s() - before_s:.0f} s of CPU, '
            f'coverage from {progress[0][1]} to {progress[-1][1]} edges'
        )
    reports = sorted(findings.glob('*.txt'))
    for report in reports:
        print(f'{name}: FOUND {report}')
    if code:
        print(f'{name}: FAILED with exit code {code}; see the end of {log}')
    return not code and not reports


def main() -> int:
    """Run from the command line; the exit code is 1 after a finding."""
    parser = argparse.ArgumentParser(prog='python -m fuzz', description=__doc__)
    parser.add_argument('--only', choices=NAMES, help='one target instead of all')
    parser.add_argument('--seconds', type=int, default=600, help='duration for each target')
    parser.add_argument(
        '--minimise', action='store_true', help='do not fuzz; update the corpus from earlier runs'
    )
    options = parser.parse_args()
    if options.seconds < 1:
        parser.error('--seconds must be at least 1')
    names = [name for name in NAMES if options.only in (None, name)]
    if options.minimise:
        for name in names:
            corpus.minimise(name, map(Path.read_bytes, (BUILD / name).glob('inputs/*')))
        return 0
    clean = [fuzz(name, options.seconds) for name in names]
    return 0 if all(clean) else 1


if __name__ == '__main__':
    sys.exit(main())
