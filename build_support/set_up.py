"""
Create the virtual environment for `make`, and update it when needed.

This script uses only the standard library, because it runs on the system Python before anything is
installed. Output of pip and CMake goes to a log, and the terminal shows one progress line. If a
step fails, the end of the log is shown, with advice for known errors.

`python build_support/set_up.py FOLDER PURPOSE...` sets up FOLDER with the given extras from
requirements.py.
"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
import fcntl
import hashlib
import json
import os
from pathlib import Path
import re
import shutil
import subprocess
import sys
import sysconfig
import threading
import time

import requirements

ROOT = Path(__file__).resolve().parents[1]

# Sources of the compiled part of an editable installation.
COMPILED = (
    *('CMakeLists.txt', 'cmake', 'package.xml', 'setup.py', 'msg', 'srv', 'action'),
    *('build_support/interfaces', 'build_support/interface_packages.py'),
    *('build_support/backend.py', 'build_support/_swarm_consensus_editable.py'),
)
# Directories that are copied into the installation.
COPIED = ('launch', 'config', 'models', 'worlds')
# Number of builds cached for other checkouts and branches.
KEPT = 8
# Variable that tells setup.py where to cache its staging directory.
KEPT_VARIABLE = 'SWARM_CONSENSUS_KEPT_BUILD'
# The pip bundled with Python 3.11 takes twice as long to install our 200 packages.
PIP = 'pip >= 25.1'

# Advice for patterns in the log of a failed step. The first match is shown.
REMEDIES: tuple[tuple[str, str], ...] = (
    (
        r'No space left on device|Errno 28',
        'The disk is full. About 1.5 GB are needed; TMPDIR says where pip unpacks.',
    ),
    (
        r'NewConnectionError|name resolution|ConnectTimeout|Connection refused|Network is unreach'
        r'|ProxyError|Read timed out|SSLError|CERTIFICATE',
        'The package index cannot be reached. Look at the network, and at the proxy or index that '
        'pip is told of (pip config list; HTTPS_PROXY, PIP_INDEX_URL). Then run make again.',
    ),
    (
        r'(?:satisfies the requirement|distribution found for) ros-',
        'There are no ROS 2 wheels for this machine. They exist for Linux with glibc on x86-64 '
        'and CPython 3.11 to 3.14: make PYTHON=/path/to/python3.14 chooses another '
        'Python.',
    ),
    (
        r'(?:satisfies the requirement|distribution found for) ',
        'The package index does not have this package for this Python. A mirror may lag behind: '
        'see pip config list.',
    ),
    (
        r'CMAKE_CXX_COMPILER|is not able to compile a simple test program',
        'The C++ compiler does not work. Debian, Ubuntu: apt install g++.',
    ),
    (
        r'Python\.h: No such file|Could NOT find Python3',
        "Python's headers are missing. Debian, Ubuntu: apt install python3-dev.",
    ),
)


class StepFailed(Exception):
    """A setup step failed. The message tells the user what failed and how to fix it."""


def check_machine() -> None:
    """
    Check the prerequisites that pip cannot install.

    :raises StepFailed: a prerequisite is missing; the message says how to install it.
    """
    compiler = os.environ.get('CXX', '').split(' ')[0]
    candidates = [compiler] if compiler else ['c++', 'g++', 'clang++']
    if not any(shutil.which(candidate) for candidate in candidates):
        raise StepFailed(
            f'No C++ compiler was found ({", ".join(candidates)}). '
            'Debian, Ubuntu: apt install g++. Or name one: make CXX=/path/to/clang++ ...'
        )
    header = Path(sysconfig.get_path('include')) / 'Python.h'
    if not header.exists():
        raise StepFailed(
            f"Python's headers are missing ({header}); the ROS 2 interfaces are compiled against "
            'them. Debian, Ubuntu: apt install python3-dev. Or name a Python that has them: '
            'make PYTHON=/path/to/python3.14 ...'
        )
    try:
        import ensurepip  # noqa: F401
        import venv  # noqa: F401
    except ImportError:
        raise StepFailed(
            f'{sys.executable} cannot make virtual environments. '
            'Debian, Ubuntu: apt install python3-venv.'
        ) from None


class Progress:
    """
    Progress display: one updating line on a terminal, or occasional lines otherwise.

    :param total: number of steps.
    """

    # Seconds between progress lines when there is no terminal (CI).
    QUIET = 15.0

    def __init__(self, total: int) -> None:
        self._total = total
        self._step = 0
        self._title = ''
        self._detail = ''
        self._started = 0.0
        self._shown = 0.0
        self._live = sys.stdout.isatty()
        self._over = threading.Event()
        self._painter: threading.Thread | None = None

    def begin(self, title: str) -> None:
        """Start the next step."""
        self._step += 1
        self._title, self._detail = title, ''
        self._started = self._shown = time.monotonic()
        if not self._live:
            print(f'[{self._step}/{self._total}] {title} ...', flush=True)
        self._over.clear()
        self._painter = threading.Thread(target=self._paint, daemon=True)
        self._painter.start()

    def detail(self, text: str) -> None:
        """Set the detail text of the current step."""
        self._detail = text

    def end(self, how: str = 'done') -> None:
        """Finish the current step."""
        assert self._painter is not None, 'no step has begun'
        self._over.set()
        self._painter.join()
        seconds = time.monotonic() - self._started
        line = f'[{self._step}/{self._total}] {self._title}: {how} in {seconds:.0f} s'
        print(f'\r\033[K{line}' if self._live else line, flush=True)

    def _paint(self) -> None:
        while not self._over.wait(0.2 if self._live else 1.0):
            now = time.monotonic()
            line = f'[{self._step}/{self._total}] {self._title}, {now - self._started:.0f} s'
            if self._detail:
                line += f': {self._detail}'
            if self._live:
                width = shutil.get_terminal_size().columns - 1
                print(f'\r\033[K{line[:width]}', end='', flush=True)
            elif now - self._shown >= self.QUIET:
                self._shown = now
                print(f'  {line}', flush=True)


class Log:
    """
    Runs commands and writes their output to a log file.

    :param path: log file, which is overwritten.
    :param progress: display that receives pip's progress.
    """

    def __init__(self, path: Path, progress: Progress) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        self._path = path
        self._file = path.open('w')
        self._progress = progress

    def run(self, title: str, command: Sequence[str], site_packages: Path) -> None:
        """
        Run one step.

        :param title: title shown to the user.
        :param command: program and arguments.
        :param site_packages: directory that pip installs into; its content indicates progress.
        :raises StepFailed: the command exited with a non-zero code.
        """
        self._progress.begin(title)
        tail: list[str] = []
        fetched = 0
        installing: _Installing | None = None
        print('$', *command, file=self._file, flush=True)
        with subprocess.Popen(
            list(command),
            cwd=ROOT,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors='replace',
        ) as child:
            assert child.stdout is not None
            for line in child.stdout:
                self._file.write(line)
                self._file.flush()
                tail.append(line.rstrip())
                if found := re.match(r'Collecting (\S+?)[<>=!~\[ (]*(?:\s|$|[<>=!~(])', line):
                    fetched += 1
                    self._progress.detail(f'{found[1]} ({fetched})')
                elif line.startswith('Installing collected packages: '):
                    installing = _Installing(line.count(',') + 1, site_packages, self._progress)
                elif found := re.match(r'\s*\[(\d+/\d+)\] ', line):
                    self._progress.detail(f'compiling, {found[1]}')
        if installing is not None:
            installing.end()
        if child.returncode:
            self._progress.end('FAILED')
            raise StepFailed(self._explain(tail))
        self._progress.end()

    def _explain(self, output: list[str]) -> str:
        shown = [line for line in output if line and not line.startswith('WARNING')][-15:]
        text = '\n'.join(output)
        remedy = next((what for sign, what in REMEDIES if re.search(sign, text)), '')
        return '\n'.join([*shown, '', remedy, f'The whole log: {self._path}'])


class _Installing:
    """Shows how many packages pip has unpacked, since pip prints nothing meanwhile."""

    def __init__(self, total: int, site_packages: Path, progress: Progress) -> None:
        self._total = total
        self._folder = site_packages
        self._progress = progress
        self._before = self._count()
        self._over = threading.Event()
        self._watcher = threading.Thread(target=self._watch, daemon=True)
        self._watcher.start()

    def _count(self) -> int:
        return sum(1 for _ in self._folder.glob('*.dist-info'))

    def _watch(self) -> None:
        while not self._over.wait(0.5):
            done = min(self._count() - self._before, self._total)
            self._progress.detail(f'unpacking {done} of {self._total}')

    def end(self) -> None:
        self._over.set()
        self._watcher.join()


def digest(names: Sequence[str]) -> str:
    """Return a hash of the names and contents of the given files and directories."""
    total = hashlib.sha256()
    for name in names:
        place = ROOT / name
        files = sorted(place.rglob('*')) if place.is_dir() else [place]
        for path in files:
            if path.is_file() and '__pycache__' not in path.parts:
                total.update(f'{path.relative_to(ROOT)}\0'.encode())
                total.update(hashlib.sha256(path.read_bytes()).digest())
    return total.hexdigest()


def compiled_digest() -> str:
    """Return a hash of all that the compiled part depends on. It has a script for each example."""
    examples = sorted(path.name for path in (ROOT / 'swarm_consensus/examples').glob('[a-z]*.py'))
    return hashlib.sha256('\n'.join([digest(COMPILED), *examples]).encode()).hexdigest()


def kept_build(compiled: str, version: str, site_packages: Path) -> Path:
    """
    Return the build cache directory, shared by all checkouts with the same interfaces.

    :param compiled: digest of the sources.
    :param version: the `sys.version` of the environment.
    :param site_packages: directory with the ROS 2 wheels that the build is compiled against.
    """
    cache = Path(os.environ.get('XDG_CACHE_HOME') or Path.home() / '.cache')
    against = [path.name for path in site_packages.glob('*.dist-info')]
    against = sorted(name for name in against if name.startswith(('ros_', 'numpy-')))
    name = hashlib.sha256('\n'.join([compiled, version, *against]).encode()).hexdigest()
    return cache / 'swarm_consensus' / 'interfaces' / name


def drop_old_builds(folder: Path) -> None:
    """Delete all but the most recently used builds."""
    for path in sorted(folder.iterdir(), key=lambda path: path.stat().st_mtime)[:-KEPT]:
        shutil.rmtree(path, ignore_errors=True)


def copy_folders(share: Path) -> None:
    """Replace the `COPIED` directories in the environment with fresh copies."""
    for name in COPIED:
        shutil.rmtree(share / name, ignore_errors=True)
        if (ROOT / name).is_dir():
            ignore = shutil.ignore_patterns('__pycache__')
            shutil.copytree(ROOT / name, share / name, ignore=ignore)


def set_up(folder: Path, purposes: Sequence[str]) -> None:
    """
    Create or update the virtual environment for the given purposes.

    :param folder: directory of the environment.
    :param purposes: names of extras; previously installed ones are kept.
    :raises StepFailed: a setup step failed.
    """
    ros = requirements.distribution()
    python = folder / 'bin' / 'python'
    record_file = folder / 'swarm_consensus_set_up.json'

    record = {}
    # Recreate the environment if its Python no longer runs (after an upgrade or a move).
    if record_file.exists() and subprocess.call([python, '-c', '']) == 0:
        record = json.loads(record_file.read_text())
    # An existing environment keeps its Python, which may differ from the one that runs this.
    version = record.get('python', sys.version)
    minor_version = '.'.join(version.split('.')[:2])
    site_packages = folder / 'lib' / f'python{minor_version}' / 'site-packages'

    known = requirements.extras(ros)
    needed = [*requirements.build(ros), *requirements.runtime(ros)]
    for purpose in purposes:
        needed += known[purpose]
    needed = sorted(set(needed))
    missing = sorted(set(needed) - set(record.get('installed', [])))
    compiled = compiled_digest()
    stale = record.get('compiled') != compiled
    copied = digest(COPIED)

    def save() -> None:
        record_file.write_text(json.dumps(record, indent=1))

    def copy() -> None:
        copy_folders(folder / 'share' / 'swarm_consensus')
        record['copied'] = copied
        save()

    if not missing and not stale:
        if record.get('copied') != copied:
            copy()
        return
    check_machine()
    steps = 2 * (not record) + bool(missing) + stale
    progress = Progress(steps)
    what = 'Bringing up to date' if record else 'Setting up, which happens once:'
    print(f'{what} {folder.name} with ROS 2 {ros}', flush=True)
    log = Log(ROOT / 'build' / f'set-up{folder.name}.log', progress)

    pip = [str(python), '-m', 'pip', '--disable-pip-version-check', '--no-input', 'install']
    if not record:
        make = [sys.executable, '-m', 'venv', '--clear', str(folder)]
        log.run('making a virtual environment', make, site_packages)
        log.run('fetching pip', [*pip, PIP], site_packages)
        record = {'ros': ros, 'python': sys.version, 'installed': [], 'compiled': ''}
    if missing:
        # Skip bytecode compilation: Python does it on first import, and most modules are never
        # imported.
        fetch = [*pip, '--no-compile', '--progress-bar', 'off', *needed]
        log.run('fetching packages', fetch, site_packages)
        record['installed'] = sorted({*record['installed'], *needed})
        save()
    if stale:
        build = [*pip, '--verbose', '--no-build-isolation', '--no-deps', '--editable', str(ROOT)]
        kept = kept_build(compiled, version, site_packages)
        os.environ[KEPT_VARIABLE] = str(kept)
        doing = 'compiling'
        if kept.is_dir():
            os.utime(kept)
            doing = 'installing'
        log.run(f'{doing} the interfaces', build, site_packages)
        drop_old_builds(kept.parent)
        record |= {'compiled': compiled, 'kept': str(kept)}
        copy()


def main(arguments: Sequence[str] | None = None) -> int:
    """Run from the command line; the exit code is 1 when the set-up failed."""
    parser = argparse.ArgumentParser(description='Set up a virtual environment.')
    parser.add_argument('folder', type=Path, help='of the environment')
    parser.add_argument('purposes', nargs='*', help='optional parts, e.g. demo test')
    options = parser.parse_args(arguments)
    folder = options.folder.absolute()

    for name in ('PYTHONPATH', 'AMENT_PREFIX_PATH', 'CMAKE_PREFIX_PATH', 'LD_LIBRARY_PATH'):
        # Paths from a sourced ROS 2 would make its packages appear to be installed.
        os.environ.pop(name, None)
    (ROOT / 'build').mkdir(exist_ok=True)
    with open(ROOT / 'build' / f'set-up{folder.name}.lock', 'w') as lock:
        # If two makes run concurrently, the second waits and then has nothing to do.
        fcntl.flock(lock, fcntl.LOCK_EX)
        try:
            set_up(folder, options.purposes)
        except StepFailed as failure:
            print(f'\n{failure}', file=sys.stderr)
            return 1
        except KeyboardInterrupt:
            print('\nInterrupted; the next run goes on from here.', file=sys.stderr)
            return 130
    return 0


if __name__ == '__main__':
    sys.exit(main())
