"""
Registry of a robot's missions and activities, by name.

Each is registered as an entry point (`package.module:function`) or as a function. The name defaults
to the function's name.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
import hashlib
import importlib
from importlib.machinery import PathFinder
import inspect
import re
import sys
from types import CodeType, FunctionType
from typing import Any

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.missions.engine.interpreter import Interpreter, MissionFunction
from swarm_consensus.features.fleet.missions.protocol.bounds import NAME_CHARACTERS_MAX

_WORDS = r'[A-Za-z_]\w*(\.[A-Za-z_]\w*)*'
_ENTRY_POINT = re.compile(rf'{_WORDS}:{_WORDS}', re.ASCII)
_FINGERPRINT_BYTES = 7


class RegistryError(ValueError):
    """A name or an entry point is invalid; the message suggests a fix."""


@value
class MissionCode:
    """
    The code of one mission.

    :param fingerprint: hash of the code, so that a mission halted for diverging from its history
        resumes once the code changes.
    """

    name: str
    function: MissionFunction
    fingerprint: int

    def interpreter(self, mission_id: str) -> Interpreter:
        """Return a new interpreter of this code."""
        return Interpreter(self.function, mission_id)


class Registry:
    """The missions and activities of one robot."""

    def __init__(
        self,
        missions: Mapping[str, str | MissionFunction] | None = None,
        activities: Mapping[str, str | Callable[..., object]] | None = None,
    ) -> None:
        self._missions: dict[str, MissionCode] = {}
        self._activities: dict[str, Callable[..., object]] = {}
        for name, mission in (missions or {}).items():
            self.add_mission(mission, name)
        for name, activity in (activities or {}).items():
            self.add_activity(activity, name)

    @property
    def missions(self) -> tuple[str, ...]:
        """Return the sorted names of the missions."""
        return tuple(sorted(self._missions))

    @property
    def activities(self) -> tuple[str, ...]:
        """Return the sorted names of the activities."""
        return tuple(sorted(self._activities))

    def add_mission(self, mission: str | MissionFunction, name: str = '') -> None:
        """
        Register a mission.

        :param mission: a coroutine function of (mission, input), or its entry point.
        :raises RegistryError: the mission is invalid or its name is a duplicate.
        """
        function: Any = load(mission) if isinstance(mission, str) else mission
        name = _checked(name or getattr(function, '__name__', ''), self._missions, 'a mission')
        if not isinstance(function, FunctionType) or not inspect.iscoroutinefunction(function):
            raise RegistryError(f"mission '{name}' must be an `async def` function")
        _bind(function, f"mission '{name}'", 'mission and input', 2)
        self._missions[name] = MissionCode(name, function, fingerprint(function))

    def add_activity(self, activity: str | Callable[..., object], name: str = '') -> None:
        """
        Register an activity: a callable of (context, input), or its entry point.

        :raises RegistryError: the mission is invalid or its name is a duplicate.
        """
        found: Any = load(activity) if isinstance(activity, str) else activity
        name = _checked(name or getattr(found, '__name__', ''), self._activities, 'an activity')
        if not callable(found) or inspect.iscoroutinefunction(found):
            raise RegistryError(
                f"activity '{name}' must be an ordinary function; it runs in a thread of its own"
            )
        _bind(found, f"activity '{name}'", 'context and input', 2)
        self._activities[name] = found

    def check_harmless(self, names: Iterable[str]) -> None:
        """
        Validate the `harmless_activities` setting.

        :raises RegistryError: it names an activity that this robot does not have.
        """
        for name in names:
            if name not in self._activities:
                known = ', '.join(self.activities) or 'none'
                raise RegistryError(f"harmless_activities: no activity '{name}'; known: {known}")

    def mission(self, name: str) -> MissionCode | None:
        """Return the code of a mission, or None if it is not registered."""
        return self._missions.get(name)

    def activity(self, name: str) -> Callable[..., object] | None:
        """Return an activity, or None if it is not registered."""
        return self._activities.get(name)


def named_entry(entry: str) -> tuple[str, str]:
    """Split `name=entry point` into name and entry point; the name is optional."""
    name, mark, found = entry.partition('=')
    return (name.strip(), found.strip()) if mark else ('', entry.strip())


def search_folder(values: Mapping[str, Any]) -> None:
    """Let imports find the modules in `mission_folder`, after all installed modules."""
    folder = values.get('mission_folder')
    entries = (*values['missions'], *values.get('activities', ()))
    if folder and folder not in sys.path and modules_in(folder, entries):
        sys.path.append(folder)


def modules_in(folder: str, entries: Iterable[str]) -> dict[str, str | None]:
    """Return the top-level modules of entries that a directory has, with their files if any."""
    points = [found for _, found in map(named_entry, entries) if _ENTRY_POINT.fullmatch(found)]
    specs = [PathFinder.find_spec(re.split('[.:]', each)[0], [folder]) for each in points]
    return {spec.name: spec.origin for spec in specs if spec is not None}


def load(entry_point: str) -> object:
    """
    Import the object that an entry point names.

    :raises RegistryError: the entry point is invalid; the message suggests a fix.
    """
    if not _ENTRY_POINT.fullmatch(entry_point):
        raise RegistryError(f"'{entry_point}' names no function; write package.module:function")
    module_name, _, path = entry_point.partition(':')
    try:
        found: Any = importlib.import_module(module_name)
    # Any error in the user's module is a configuration error.
    except (Exception, SystemExit) as error:
        raise RegistryError(
            f"'{entry_point}': importing {module_name} failed: {type(error).__name__}: {error}; "
            'install its package, put it beside swarm.yaml, or put its directory on PYTHONPATH'
        ) from error
    where = getattr(found, '__file__', None) or module_name
    for word in path.split('.'):
        if not hasattr(found, word):
            raise RegistryError(f"'{entry_point}': there is no attribute '{word}' in {where}")
        found = getattr(found, word)
    return found


def fingerprint(function: FunctionType) -> int:
    """Return a hash of a function and the other functions in its module."""
    hashed = hashlib.blake2b(digest_size=_FINGERPRINT_BYTES)
    _add(hashed, function.__code__)
    for name, each in sorted(function.__globals__.items()):
        if isinstance(each, FunctionType) and each.__module__ == function.__module__:
            hashed.update(name.encode())
            _add(hashed, each.__code__)
    return int.from_bytes(hashed.digest(), 'big')


def _add(hashed: Any, code: CodeType) -> None:
    hashed.update(code.co_code)
    hashed.update(repr(code.co_names).encode())
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            _add(hashed, constant)
        elif isinstance(constant, frozenset):
            # The order of a frozenset differs between processes.
            hashed.update(repr(sorted(map(repr, constant))).encode())
        else:
            hashed.update(repr(constant).encode())


def _checked(name: str, known: Mapping[str, object], what: str) -> str:
    if not isinstance(name, str) or not 0 < len(name) <= NAME_CHARACTERS_MAX:
        raise RegistryError(f'the name of {what} has 1 to {NAME_CHARACTERS_MAX} characters')
    if name in known:
        raise RegistryError(f"{what} named '{name}' already exists; give it another name")
    return name


def _bind(function: Callable[..., object], what: str, which: str, count: int) -> None:
    try:
        inspect.signature(function).bind(*([None] * count))
    except TypeError as error:
        raise RegistryError(f'{what} must take {which}: {error}') from None
    except ValueError:
        # Built-in functions may have no signature; a mismatch then shows up in the call.
        pass
