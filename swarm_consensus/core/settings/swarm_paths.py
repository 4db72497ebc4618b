"""Resolves the file paths in a swarm.yaml and reports missing files."""

from __future__ import annotations

from collections.abc import Iterator
import difflib
import os
from pathlib import Path
import re
import sys

PACKAGE_SCHEME = 'package://'
_VARIABLE = re.compile(r'\$(?:([A-Za-z_]\w*)|\{([^}]*)\})')


def resolve(name: str, folder: Path) -> Path:
    """
    Return the absolute path of a file that swarm.yaml names.

    :param name: `package://<package>/<path>` in a ROS package's share directory, a path with `~` or
        variables, an absolute path, or one relative to `folder`.
    :param folder: the directory of swarm.yaml.
    :raises ValueError: no such package, user or variable.
    """
    if name.startswith(PACKAGE_SCHEME):
        package, _, rest = name.removeprefix(PACKAGE_SCHEME).partition('/')
        return package_share(package) / rest
    return folder / expanded(name)


def expanded(name: str) -> Path:
    """
    Expand `~`, `~user`, `$VARIABLE` and `${VARIABLE}` in a path, as a shell would.

    :raises ValueError: the user or variable is unknown; it would otherwise become a directory name.
    """

    def value(found: re.Match[str]) -> str:
        variable = found[1] or found[2]
        if variable not in os.environ:
            raise ValueError(f'the environment has no {found[0]}')
        return os.environ[variable]

    if '$(' in name:
        raise ValueError('`$(...)` is for launch files; write `package://...` or `${VARIABLE}`')
    path = _VARIABLE.sub(value, name)
    try:
        return Path(path).expanduser()
    except RuntimeError:
        user = path.partition('/')[0]
        if user == '~':
            raise ValueError('this user has no home directory; set HOME') from None
        raise ValueError(
            f'there is no user "{user[1:]}"; for a directory of that name, write `./{user}`'
        ) from None


def package_share(package: str) -> Path:
    """
    Return the share directory of a ROS package.

    Searches the ament prefixes, then the Python environment (where `pip install` puts it), then,
    for this package, its source tree.

    :raises ValueError: no such package.
    """
    for prefix in _prefixes():
        share = prefix / 'share' / package
        if package and os.path.isdir(share):
            return share
    source = Path(__file__).resolve().parents[3]
    if package == 'swarm_consensus' and (source / 'package.xml').is_file():
        return source
    raise ValueError(f'there is no package "{package}" in AMENT_PREFIX_PATH or {sys.prefix}')


def _prefixes() -> Iterator[Path]:
    for prefix in os.environ.get('AMENT_PREFIX_PATH', '').split(os.pathsep):
        if prefix:
            yield Path(prefix)
    yield Path(sys.prefix)


def missing(path: Path) -> str:
    """Return why a path is not a readable file, or '' if it is."""
    try:
        return _missing(path)
    except OSError as error:  # such as a name that is too long, or a closed directory
        return f'{path} cannot be read: {error.strerror}'


def _missing(path: Path) -> str:
    if path.is_file():
        return '' if os.access(path, os.R_OK) else f'{path} cannot be read'
    if path.is_dir():
        return f'{path} is a directory, but must be a file'
    near: list[str] = []
    if path.parent.is_dir():
        names = [entry.name for entry in path.parent.iterdir() if entry.is_file()]
        near = difflib.get_close_matches(path.name, names, 1, 0.6)
    hint = f'; did you mean "{near[0]}"?' if near else ''
    return f'there is no file {path}{hint}'
