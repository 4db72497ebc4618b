"""The version and the model files that are installed on this robot."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
import hashlib
from pathlib import Path
from typing import Any

from swarm_consensus.core.base.commit import commit
from swarm_consensus.core.settings.version import package_version

# Key of `installed` among the parameter values, with which a recording stores it.
INSTALLED = 'installed'
# Git abbreviates to at least this many characters, and to more in some clones.
COMMIT_CHARACTERS = 7


def installed(values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields of `Profile` that come from this robot's disk, as plain data."""
    hash_of = cache(_sha256)
    entries = zip(values['model_entries'], values['model_entry_files'], strict=False)
    return {
        'version': installed_version(),
        'commit': commit().replace('unknown', '')[:COMMIT_CHARACTERS],
        'models': {entry: hash_of(file) for entry, file in entries},
    }


def installed_version() -> str:
    """Return the version of the package, or '' for a bare copy of the sources."""
    try:
        return package_version()
    except (ValueError, OSError):
        return ''


def _sha256(file: str) -> str:
    """Return the hash of a file, or '' if it is unreadable."""
    try:
        # Reading from a pipe would block forever.
        if not Path(file).is_file():
            return ''
        with open(file, 'rb') as content:
            return hashlib.file_digest(content, 'sha256').hexdigest()
    except OSError:
        return ''
