"""
Interprets the arguments of the launch files, without importing `launch`.

An included file shares its launch configurations with its parent and with earlier includes, so a
value may have been written for another file.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, MutableMapping, Sequence
import difflib
import os

from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.names.renaming import resolve_name
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.stop.manifest import VELOCITY_GATE

Configurations = Mapping[str, str]

_SELECTING = ('robots', 'robot', 'guests')
_TRUE = ('true', '1', 'yes', 'on')
_FALSE = ('false', '0', 'no', 'off')
_LOG_LEVELS = ('debug', 'info', 'warn', 'error', 'fatal')
_SCOPE_HINT = 'Put each include into a GroupAction, so that its arguments end with it.'


def flag(given: Configurations, name: str) -> bool:
    """
    Return a Boolean argument, in any spelling of launch or YAML.

    :raises ValueError: the value is not Boolean.
    """
    text = given[name].strip().lower()
    if text not in _TRUE + _FALSE:
        raise _invalid(given, name, 'true or false')
    return text in _TRUE


def log_level(given: Configurations) -> str:
    """
    Return the argument `log_level` in lower case; `info` if it is empty.

    :raises ValueError: the value is not a log level.
    """
    text = given['log_level'].strip().lower()
    level = {'': 'info', 'warning': 'warn'}.get(text, text)
    if level not in _LOG_LEVELS:
        raise _invalid(given, 'log_level', f'one of {", ".join(_LOG_LEVELS)}')
    return level


def _invalid(given: Configurations, name: str, expected: str) -> ValueError:
    return ValueError(
        f'the launch argument {name} is "{given[name]}", but must be {expected}. If a parent file '
        f'uses that name for something else, set {name} in the include, inside a GroupAction.'
    )


class _Used(str):
    """A value that an include has used. Setting the argument again replaces it by a plain str."""

    __slots__ = ()


def mark_used(given: MutableMapping[str, str]) -> None:
    """Mark the arguments that select robots. They cannot be removed: the parent may read them."""
    given.update({name: _Used(given[name]) for name in _SELECTING if name in given})


@value
class Selection:
    """The robots and guests to start; all robots if both are empty."""

    robots: tuple[str, ...]
    guests: tuple[str, ...]
    warnings: tuple[str, ...]


def selection(given: Configurations) -> Selection:
    """Return the selected robots. New arguments replace those that an earlier include has left."""
    present = [name for name in _SELECTING if _names(given.get(name, ''))]
    used = [name for name in present if not isinstance(given[name], _Used)] or present
    return Selection(
        _names(','.join(given[name] for name in used if name != 'guests')),
        _names(given['guests'] if 'guests' in used else ''),
        tuple(
            f'ignoring {name}:={given[name]}, which is left from an earlier include. {_SCOPE_HINT}'
            for name in present
            if name not in used
        ),
    )


def _names(text: str) -> tuple[str, ...]:
    return tuple(dict.fromkeys(name.strip() for name in text.split(',') if name.strip()))


class RunningNodes:
    """The nodes that all includes of one launch have started, so that none starts twice."""

    def __init__(self) -> None:
        self._keys: set[tuple[str, str, str]] = set()

    def add(self, swarm: Swarm, specs: Sequence[NodeSpec]) -> tuple[list[NodeSpec], list[str]]:
        """Record nodes. Return those that are not running yet, and a warning for the others."""
        new = [spec for spec in specs if _key(swarm, spec) not in self._keys]
        self._keys.update(_key(swarm, spec) for spec in new)
        names = ', '.join(dict.fromkeys(x.robot or x.name for x in specs if x not in new))
        warning = f'not starting {names} again: an earlier include has started it. {_SCOPE_HINT}'
        return new, [warning] if names else []

    def remove(self, swarm: Swarm, specs: Iterable[NodeSpec]) -> None:
        """Forget nodes that have exited and are not restarted."""
        ended = {(swarm.name, spec.full_name) for spec in specs}
        self._keys = {key for key in self._keys if key[:2] not in ended}


def _key(swarm: Swarm, spec: NodeSpec) -> tuple[str, str, str]:
    domain = {**os.environ, **spec.environment}.get('ROS_DOMAIN_ID') or '0'
    return swarm.name, spec.full_name, domain


def example_warnings(given: Configurations, swarm: Swarm, *, simulated: bool) -> list[str]:
    """Return the warning for a launch that runs an example because `swarm_file` is missing."""
    others = {name.lower(): name for name in given if name != 'swarm_file'}
    near = [others[name] for name in difflib.get_close_matches('swarm_file', others, 1, 0.8)]
    if simulated and not near:
        return []
    hint = f' Is "{near[0]}" a misspelling of swarm_file?' if near else ''
    gated = any(spec.executable == VELOCITY_GATE for spec in compose(swarm))
    gate = '' if gated else ' It has no velocity gate, so `swarm stop` does not hold the base.'
    return [
        f'starting the example swarm of {swarm.file}.{gate} For your own robots, give '
        f'swarm_file:=/path/to/swarm.yaml.{hint}'
    ]


def namespace_warnings(
    given: Configurations, swarm: Swarm, specs: Sequence[NodeSpec]
) -> Iterator[str]:
    """
    Yield a warning for each robot outside the namespace that a parent file has pushed.

    The nodes do not move: stations, `swarm stop` and other commands find a robot at the namespace
    in swarm.yaml, and the pushed one does not say whether the base is in it or below it.
    """
    pushed = (given.get('ros_namespace') or '').rstrip('/')
    robots = {spec.robot: spec.namespace for spec in specs if spec.robot}
    if not pushed or not specs:
        return
    ignored = f'the pushed namespace {pushed} does not apply to'
    if not robots:
        yield f'{ignored} {specs[0].name}, which uses the namespaces in {swarm.file}.'
    for robot, namespace in robots.items():
        if f'{namespace}/'.startswith(f'{pushed}/'):
            continue
        wanted = f'{pushed}{namespace}' if len(robots) > 1 else pushed
        if any(guest.name == robot for guest in swarm.guests):
            fix = f'A guest always runs in {namespace}: start its drivers there.'
        else:
            fix = (
                f'Give it the namespace of its drivers in {swarm.file}, on all machines, such as '
                f'`robots: [{{name: {robot}, namespace: {wanted}}}, ...]`.'
            )
        gate = ''
        if any(spec.robot == robot and spec.executable == VELOCITY_GATE for spec in specs):
            source, base = (
                resolve_name(x, namespace, swarm.topics) for x in ('cmd_vel_in', 'cmd_vel')
            )
            if not base.startswith(f'{pushed}/'):
                gate = (
                    f' Its velocity gate connects {source} to {base}, so `swarm stop` DOES NOT '
                    f'HOLD a base in {pushed} unless you remap these topics.'
                )
        yield f'{ignored} {robot}, which runs in {namespace}.{gate} {fix}'
