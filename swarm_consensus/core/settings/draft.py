"""
A parsed but unvalidated swarm.yaml, in which every value keeps its location.

Filled in by `swarm_reader`, validated by the checks, then reduced to a `Swarm`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Set
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from swarm_consensus.core.base.parameter import Parameter, Value
from swarm_consensus.core.base.values import value
from swarm_consensus.core.settings.problems import Problem


@value
class Setting:
    """
    A value from the file, with its location.

    :param line: line of its key; for a default, the line where it could be set.
    :param path: path in the tree, such as 'robots[2].consensus.weight'.
    :param is_derived: whether it is a default that follows from other parts of the file.
    """

    value: Value
    line: int
    path: str
    is_derived: bool = False


Settings = Mapping[str, Setting]


@value
class EntryDraft:
    """One entry of a `NamedSection` or a `NodeList`."""

    name: Setting
    settings: Settings
    line: int
    path: str

    def with_defaults(self, defaults: Mapping[str, Value]) -> EntryDraft:
        """Return the entry with these values for the keys that it lacks."""
        added = {
            key: Setting(x, self.line, f'{self.path}.{key}', is_derived=True)
            for key, x in defaults.items()
        }
        return replace(self, settings={**added, **self.settings})


@value
class RobotDraft:
    """
    One robot, with its own settings merged over the common ones.

    :param sections: the settings of each `RobotSection`, by key.
    :param nodes: the entries of each `NodeList`, by key.
    """

    name: Setting
    namespace: Setting
    sections: Mapping[str, Settings]
    nodes: Mapping[str, tuple[EntryDraft, ...]]
    host: str = ''

    @property
    def consensus(self) -> Settings:
        """The settings of consensus_node."""
        return self.sections['consensus']

    def named(self, name: Setting) -> RobotDraft:
        """Return a robot with the same settings, this name and the default namespace."""
        return replace(self, name=name, namespace=replace(name, value=f'/{name.value}'), host='')


@value
class SwarmDraft:
    """
    The whole file.

    :param file: the file name as the user gave it.
    :param common: the settings for all robots, in the form of one robot.
    :param sections: the settings of each plain `Section`, by key.
    :param named: the entries of each `NamedSection`, by key.
    :param unread: paths of invalid values that are already reported and must not be reported as
        missing.
    """

    file: str
    name: str
    robots: tuple[RobotDraft, ...]
    common: RobotDraft
    sections: Mapping[str, Settings]
    named: Mapping[str, tuple[EntryDraft, ...]]
    unread: Set[str]

    @property
    def subjects(self) -> tuple[EntryDraft, ...]:
        """The subjects, in file order."""
        return self.named['subjects']


@dataclass
class ReadingState:
    """
    The problems found so far in a file, and the paths that become `SwarmDraft.unread`.

    :param folder: the directory of swarm.yaml.
    """

    folder: Path
    problems: list[Problem] = field(default_factory=list)
    unread: set[str] = field(default_factory=set)

    def note(self, line: int, message: str, unread: str = '') -> None:
        """Record a problem, and the path that could not be read because of it."""
        self.problems.append(Problem(line, message))
        if unread:
            self.unread.add(unread)


def text(setting: Setting) -> str:
    """Return a value that was declared as text."""
    assert isinstance(setting.value, str), setting
    return setting.value


def texts(setting: Setting | None) -> tuple[str, ...]:
    """Return a value that was declared as a list of text; () if it is not set."""
    if setting is None:
        return ()
    assert isinstance(setting.value, list), setting
    return tuple(str(item) for item in setting.value)


def plain_values(settings: Settings) -> dict[str, Value]:
    """Return the values without their locations."""
    return {name: setting.value for name, setting in settings.items()}


def value_of(settings: Settings, declared: Iterable[Parameter], name: str) -> Any:
    """Return the value of a parameter in the file, or its default."""
    if name in settings:
        return settings[name].value
    return next(parameter.default for parameter in declared if parameter.name == name)
