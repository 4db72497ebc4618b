"""Debian's Python for aarch64 under qemu-user, with the numpy and scipy of Ubuntu 24.04."""

from __future__ import annotations

from importlib.metadata import version
from pathlib import Path
import platform
import shutil
import sys

from swarm_testing.scratch_environment import run

QEMU = 'qemu-aarch64-static'
NUMPY = '1.26.4'
SCIPY = '1.11.4'

_REPOSITORY = Path(__file__).parents[3]
# The same version as ours, so that both share bytecode and the fingerprints of missions.
_PYTHON = f'python3.{sys.version_info.minor}'
_SAME_AS_OURS = (
    'croniter',
    'cryptography',
    'mcap',
    'msgspec',
    'pillow',
    'pynacl',
    'pyyaml',
    'zstandard',
)
# The system's sources apply, but its lists, caches and hooks do not.
_APT_CONFIG = """
#clear APT::Architectures;
#clear APT::Update;
APT::Architecture "arm64";
APT::Architectures {{ "arm64"; }};
Acquire::Languages "none";
Acquire::Retries "3";
Dir::State "{directory}";
Dir::State::status "{directory}/status";
Dir::Cache "{directory}";
Dir::Log "{directory}";
"""


def missing_requirement() -> str:
    """Return why this machine cannot run the emulation, or ''."""
    # Ubuntu keeps its ARM packages in another archive than the one in its sources.
    is_debian = platform.freedesktop_os_release()['ID'] == 'debian'
    if not is_debian or platform.machine() != 'x86_64':
        return 'needs Debian on x86-64'
    if not Path('/usr/bin', _PYTHON).exists():
        return f"needs Debian's version of Python, not {_PYTHON}"
    return '' if shutil.which(QEMU) else 'needs qemu: apt install qemu-user-static'


def install(root: Path) -> None:
    """Download Python and the libraries into an empty directory."""
    _unpack_python(root)
    run(
        *(sys.executable, '-m', 'pip', 'install', '--no-compile', '--only-binary=:all:'),
        *(f'--platform=manylinux{tag}_aarch64' for tag in ('2014', '_2_28', '_2_34')),
        f'--target={root / "wheels"}',
        f'numpy=={NUMPY}',
        f'scipy=={SCIPY}',
        *(f'{name}=={version(name)}' for name in _SAME_AS_OURS),
    )
    # Compiling at import would take ten times as long under emulation.
    libraries = (root / 'wheels', root / 'usr/lib' / _PYTHON)
    run(sys.executable, '-m', 'compileall', '-q', '-x', '/tests?/', *libraries)


def _unpack_python(root: Path) -> None:
    directory = root / 'apt'
    for name in ('lists', 'archives'):
        (directory / name / 'partial').mkdir(parents=True)
    (directory / 'status').touch()
    config = directory / 'apt.conf'
    config.write_text(_APT_CONFIG.format(directory=directory))
    apt = ('apt-get', '-qq', '--config-file', config)
    run(*apt, 'update')
    run(*apt, 'install', '--download-only', '--no-install-recommends', _PYTHON, 'libstdc++6')
    for package in sorted(directory.glob('archives/*.deb')):
        run('dpkg', '-x', package, root)


def run_python(root: Path, *arguments: object) -> str:
    """Run the installed Python on the processor of a Raspberry Pi 5, and return its output."""
    path = f'PYTHONPATH={root / "wheels"}:{_REPOSITORY}:{_REPOSITORY / "test/support"}'
    emulator = (QEMU, '-cpu', 'cortex-a76', '-L', root, '-E', path, '-E', 'OPENBLAS_NUM_THREADS=1')
    return run(*emulator, root / 'usr/bin' / _PYTHON, '-S', *arguments)
