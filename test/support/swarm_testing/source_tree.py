"""Copies of the repository without git-ignored files, for tests that build it."""

from __future__ import annotations

from pathlib import Path
import shutil
import subprocess

# Patterns to exclude from a copy when git is unavailable.
_MADE = ('.git', '.venv*', 'build', 'install', 'log', '*.egg-info', '.*_cache', '__pycache__',
         '.hypothesis')  # fmt: skip


def copy_source(repository: Path, target: Path) -> Path:
    """
    Copy the source files in the working tree, including untracked ones.

    :param repository: root directory of the repository.
    :param target: destination directory, which must not exist yet; it is returned.
    """
    try:
        listing = subprocess.run(
            ['git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard'],
            cwd=repository,
            capture_output=True,
            check=True,
        )
    except (FileNotFoundError, subprocess.CalledProcessError):
        shutil.copytree(repository, target, ignore=shutil.ignore_patterns(*_MADE))
        return target
    for name in listing.stdout.decode().split('\0'):
        # A listed file may have been deleted.
        if name and (repository / name).is_file():
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(repository / name, target / name)
    return target
