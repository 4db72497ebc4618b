"""
The git commit of this package.

setup.py and CMake run this file as a program, and install its output as `commit.txt` in the
package. So it imports only the standard library.
"""

from __future__ import annotations

from pathlib import Path
import subprocess

_PACKAGE = Path(__file__).resolve().parents[2]


def commit(package: Path = _PACKAGE) -> str:
    """
    Return the short hash, with `-dirty` if tracked files are modified, or `unknown`.

    :param package: directory of the Python package, in a checkout or installed.
    """
    recorded = package / 'commit.txt'
    if recorded.is_file():
        return recorded.read_text().strip()
    # Without this check git would describe an enclosing repository, such as the workspace.
    if not (package.parent / '.git').exists():
        return 'unknown'
    try:
        head = _git(package, 'rev-parse', '--short', 'HEAD')
        modified = _git(package, 'status', '--porcelain', '--untracked-files=no')
    except (OSError, subprocess.CalledProcessError):
        return 'unknown'
    return f'{head}-dirty' if modified else head


def _git(directory: Path, *arguments: str) -> str:
    command = ['git', '--no-optional-locks', *arguments]
    output = subprocess.check_output(command, cwd=directory, text=True, stderr=subprocess.DEVNULL)
    return output.strip()


if __name__ == '__main__':
    print(commit())
