"""
A parsed but unvalidated swarm.yaml, in which every value keeps its location.

Filled in by `swarm_file`, validated by `swarm_checks`, then reduced to a `Swarm`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field

from swarm_consensus.core.base.values import value
from swarm_consensus.core.settings.parameter import Value


@value
class Setting:
    """
    A value from the file, with its location.

    :param line: line of its key; for a default, the line where it could be set.
    :param path: path in the tree, such as 'robots[2].consensus.weight'.
    """

    value: Value
    line: int
    path: str


Settings = Mapping[str, Setting]


@value
class InferenceDraft:
    """One inference_node or agent_node of a robot."""

    name: Setting
    settings: Settings
    line: int
    path: str

    @property
    def detects(self) -> bool:
        """Whether the node is a detector, which needs no subject."""
        task = self.settings.get('task')
        return task is not None and task.value == 'detection'


@value
class RobotDraft:
    """One robot, with its own settings merged over the common ones."""

    name: Setting
    namespace: Setting
    consensus: Settings
    inference: tuple[InferenceDraft, ...]
    worker: Settings = field(default_factory=dict)
    gate: Settings = field(default_factory=dict)
    judges: tuple[InferenceDraft, ...] = ()


@value
class SubjectDraft:
    """One subject."""

    name: Setting
    settings: Settings


@value
class SwarmDraft:
    """
    The whole file.

    :param common: the settings for all robots, in the form of one robot.
    :param unread: paths of invalid values that are already reported and must not be reported as
        missing.
    """

    name: str
    robots: tuple[RobotDraft, ...]
    network: Settings
    storage: Settings
    keys: Settings
    simulation: Settings
    topics: Mapping[str, Settings]
    subjects: tuple[SubjectDraft, ...]
    common: RobotDraft
    unread: frozenset[str]
    streams: Mapping[str, Settings] = field(default_factory=dict)
    memories: Mapping[str, Settings] = field(default_factory=dict)
    agents: Settings = field(default_factory=dict)


def text(setting: Setting) -> str:
    """Return a value that was declared as text."""
    assert isinstance(setting.value, str), setting
    return setting.value


def texts(setting: Setting) -> tuple[str, ...]:
    """Return a value that was declared as a list of text."""
    assert isinstance(setting.value, list), setting
    return tuple(str(item) for item in setting.value)
