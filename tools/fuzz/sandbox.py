"""
Confines this process, for inputs that can name files and Python code. Importing it is permanent.

Every path in a setting is redirected into a temporary directory, and every module that a setting
names is missing. An audit hook turns any other access to files, programs or hosts into a finding.
"""

from __future__ import annotations

import importlib
import os
from pathlib import Path
import sys
import tempfile
from types import ModuleType
from typing import Any

from swarm_consensus.core.settings import swarm_paths

_TEMPORARY = tempfile.TemporaryDirectory(prefix='fuzz-')
FOLDER = Path(_TEMPORARY.name).resolve()
_PACKAGE = Path(swarm_paths.__file__).parents[2]
_import_module, _expanded = importlib.import_module, swarm_paths.expanded
# These modules look for the installed versions of the middleware and of this package, whatever the
# input is.
_FINDS_LIBRARIES = (
    'swarm_consensus.core.ros.patches.interface_imports',
    'swarm_consensus.core.ros.processes.',
    'swarm_consensus.core.loop.recording.origin',
    'swarm_consensus.core.settings.version',
)
_FILE_EVENTS = ('open', 'os.listdir', 'os.scandir', 'os.mkdir', 'os.remove', 'os.rename')
_FORBIDDEN_EVENTS = ('socket.connect', 'socket.sendto', 'socket.getaddrinfo', 'subprocess.Popen')


class Escaped(BaseException):
    """An input reached something outside the temporary directory."""


def _confined(name: str) -> Path:
    parts = [part for part in _expanded(name).parts if part.strip('/') not in ('', '..')]
    return FOLDER.joinpath(*parts)


def _no_package(package: str) -> Path:
    raise ValueError(f'there is no package "{package}"')


def _own_import(name: str, package: str | None = None) -> ModuleType:
    caller = sys._getframe(1).f_globals['__name__']
    if caller.startswith('swarm_consensus.') and caller != 'swarm_consensus.core.manifest':
        raise ModuleNotFoundError(f'No module named {name!r}', name=name)
    return _import_module(name, package)


def _is_from_package() -> bool:
    """Return whether our package causes the current event, other than by an import."""
    frame: Any = sys._getframe()
    while frame is not None and not frame.f_code.co_filename.startswith('<frozen importlib'):
        module = frame.f_globals.get('__name__', '')
        if module.startswith('swarm_consensus.'):
            return not module.startswith(_FINDS_LIBRARIES)
        frame = frame.f_back
    return False


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event in _FILE_EVENTS and isinstance(arguments[0], str | bytes | Path):
        path = Path(os.path.abspath(os.fsdecode(arguments[0])))
        # Settings take their descriptions from their own source.
        if path.is_relative_to(FOLDER) or (path.suffix == '.py' and path.is_relative_to(_PACKAGE)):
            return
    elif event not in _FORBIDDEN_EVENTS:
        return
    if _is_from_package():
        raise Escaped(f'{event} {arguments!r}')


for _module in list(sys.modules.values()):
    if getattr(_module, '__dict__', {}).get('expanded') is _expanded:
        _module.__dict__['expanded'] = _confined
swarm_paths.package_share = _no_package
importlib.import_module = _own_import
os.environ['HOME'] = str(FOLDER)
os.chdir(FOLDER)
sys.addaudithook(_audit)
