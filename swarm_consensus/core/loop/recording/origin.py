"""The code that wrote a recording. Only the same code runs it again."""

from __future__ import annotations

from functools import cache
import hashlib
from pathlib import Path

from swarm_consensus.core.base.values import value
from swarm_consensus.core.members.comparison.installed import installed_version

_PACKAGE = Path(__file__).resolve().parents[3]
# A build generates these, and their content depends on the ROS distribution.
_GENERATED = ('action', 'msg', 'srv')
_HASH_BYTES = 8


@value
class RecordingOrigin:
    """
    The code that wrote a recording; both fields are '' for release 0.6.0 and older.

    :param version: the version of the package.
    :param source: the hash of its Python files.
    """

    version: str
    source: str


@cache
def this_origin() -> RecordingOrigin:
    """Return the origin of the recordings that this process writes."""
    return RecordingOrigin(installed_version(), source_hash(_PACKAGE))


def source_hash(package: Path) -> str:
    """Return a hash of a package's Python files that is the same in a checkout and installed."""
    digest = hashlib.blake2b(digest_size=_HASH_BYTES)
    for name in sorted(path.relative_to(package).as_posix() for path in package.rglob('*.py')):
        path = package / name
        # An editor's lock file may be a dangling link.
        if name.partition('/')[0] not in _GENERATED and path.is_file():
            content = path.read_bytes()
            digest.update(f'{name}\0{len(content)}\0'.encode() + content)
    return digest.hexdigest()
