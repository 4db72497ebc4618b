"""The validated content of a swarm.yaml: plain values, with defaults left to the nodes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Self

from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.base.values import value
from swarm_consensus.core.settings.draft import SwarmDraft
from swarm_consensus.core.settings.network_parameters import NetworkSettings

Values = Mapping[str, Value]


@value
class ListedNode:
    """
    One node of a `NodeList`.

    :param name: node name, unique within the robot.
    :param parameters: parameters set in the file, with file paths made absolute.
    """

    name: str
    parameters: Mapping[str, Value]


@dataclass(frozen=True, kw_only=True)
class _WithSections:
    """Holds the values of the sections that manifests declare; each is also an attribute."""

    sections: Mapping[str, Any]

    def __getattr__(self, name: str) -> Any:
        # `sections` is missing while an instance is being copied.
        if name not in vars(self).get('sections', ()):
            raise AttributeError(f'{type(self).__name__} has no attribute {name!r}')
        return self.sections[name]

    def with_sections(self, **changes: Any) -> Self:
        """Return a copy with other values for some sections."""
        return replace(self, sections={**self.sections, **changes})


@dataclass(frozen=True)
class Robot(_WithSections):
    """
    One robot, with its own settings merged over the common ones.

    Each `RobotSection` and `NodeList` of a manifest adds an attribute.

    :param namespace: absolute namespace, such as '/robot_1'.
    :param consensus: the parameters of consensus_node that the file sets.
    :param host: name or address of its machine, which `swarm doctor` probes; '' if not given.
    """

    name: str
    namespace: str
    consensus: Values
    host: str = ''


@dataclass(frozen=True)
class Swarm(_WithSections):
    """
    A swarm configuration that has passed all consistency checks.

    Each plain `Section` and `NamedSection` of a manifest adds an attribute.

    :param file: path of the swarm.yaml.
    :param storage_folder: absolute path; '' for the user's state directory.
    :param storage_on_damage: action to take if a log is damaged; '' for the default.
    :param keys_folder: absolute path; '' for a swarm without keys.
    :param topics: values of `TOPIC_PARAMETERS`, by `Name.key`.
    :param subjects: values of `SUBJECT_PARAMETERS`, by subject.
    :param guests: robots that are not listed in the file; they use the common settings.
    :param source: the settings with their lines, for errors that are found later.
    """

    name: str
    file: Path
    robots: tuple[Robot, ...]
    network: NetworkSettings
    storage_folder: str
    storage_on_damage: str
    keys_folder: str
    topics: Mapping[str, Values]
    subjects: Mapping[str, Values]
    guests: tuple[Robot, ...]
    source: SwarmDraft = field(compare=False, repr=False)

    def robot(self, name: str) -> Robot:
        """
        Return a robot or guest by name.

        :raises KeyError: the swarm has no such robot.
        """
        return {robot.name: robot for robot in (*self.robots, *self.guests)}[name]
