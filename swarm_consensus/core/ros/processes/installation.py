"""
Commands that install Python packages, for messages. No other module writes such a command.

Ubuntu 24.04 refuses a plain `pip install` (PEP 668), and a virtual environment refuses `--user`.
Ubuntu's OpenCV and scipy are built for its numpy 1, so pip must not add numpy 2.
"""

from __future__ import annotations

from collections.abc import Iterable
from importlib.machinery import PathFinder
import os
import re
import shlex
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from importlib.metadata import Distribution

_NUMPY_1 = 'numpy<2'
# A requirement such as `numpy>=2.0; python_version >= "3.9"`, unless it is only for an extra.
_NEEDS_NUMPY_2 = re.compile(r'numpy\b[^;]*>= *2(?!.*\bextra\b)')
# Modules of package.xml that cannot be imported with another major version of numpy.
_BUILT_FOR_NUMPY = ('cv2', 'scipy')


def install_command(*requirements: str) -> str:
    """Return the shell command that installs packages for this Python, and keeps a numpy 1."""
    import sysconfig

    words = [sys.executable, '-m', 'pip', 'install']
    is_virtual = sys.prefix != sys.base_prefix
    marker = os.path.join(sysconfig.get_path('stdlib'), 'EXTERNALLY-MANAGED')
    if not is_virtual and os.path.exists(marker):
        words += ['--user', '--break-system-packages']
    words += requirements
    if _numpy_major(sys.path) == 1 and _NUMPY_1 not in words:
        words.append(_NUMPY_1)
    return shlex.join(words)


def numpy_cure(error: ImportError) -> str:
    """Return the fix if an import failed because the module was built for numpy 1, or ''."""
    # onnxruntime's error has no text.
    is_about_numpy = not str(error) or 'numpy' in str(error)
    if not is_about_numpy or _numpy_major(sys.path) < 2:
        return ''
    return f'It was built for numpy 1, but numpy 2 is installed. Run: {_downgrade_command()}'


def warn_of_hidden_numpy() -> None:
    """
    Print the fix if a numpy 2 hides the numpy 1 for which the system's modules were built.

    scipy is imported in many places, and fails with errors of several types that name no cause.
    """
    with_numpy = [each for each in sys.path if os.path.isdir(os.path.join(each, 'numpy'))]
    if len(with_numpy) < 2 or _numpy_major(with_numpy) < 2:
        return
    broken = [name for name in _BUILT_FOR_NUMPY if _numpy_major(_directory_of(name)) == 1]
    if broken:
        print(
            f"warning: numpy 2 in {with_numpy[0]} breaks the system's {' and '.join(broken)}, "
            f'built for numpy 1. Run: {_downgrade_command()}',
            file=sys.stderr,
        )


def _directory_of(module: str) -> list[str]:
    """Return the entry of `sys.path` from which a module is imported, or none."""
    return [each for each in sys.path if PathFinder.find_spec(module, [each])][:1]


def _downgrade_command() -> str:
    """Return the command that installs numpy 1, and older versions of what requires numpy 2."""
    names = {
        each.name
        for each in _distributions(sys.path)
        if any(map(_NEEDS_NUMPY_2.match, each.requires or ()))
    }
    return install_command(*sorted(names), _NUMPY_1)


def _numpy_major(path: list[str]) -> int:
    """Return the major version of the first numpy in these directories, or 0 if there is none."""
    for each in _distributions(path, 'numpy'):
        return int(each.version.partition('.')[0])
    return 0


def _distributions(path: list[str], name: str | None = None) -> Iterable[Distribution]:
    # Imported late, because every command and node imports this module.
    from importlib.metadata import distributions

    return distributions(path=path, name=name)
