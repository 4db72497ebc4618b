"""
The schema of swarm.yaml: the kinds of section, those of the core, and those of the manifests.

A manifest names a `YamlSchema`. The reader, the checks, `compose`, the default file and the
parameter tables work from `schemas()` and `sections()`, and know no feature.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cache
from typing import Any, TypeVar

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE, LAST
from swarm_consensus.core.base.graph.name_rules import NameKind
from swarm_consensus.core.base.parameter import Parameter, Value
from swarm_consensus.core.decide.policy.settings import (
    LABELS_FILE,
    QUESTION_PARAMETERS,
    SUBJECT_PARAMETERS,
    subject_parameter_name,
)
from swarm_consensus.core.manifest import all_manifests
from swarm_consensus.core.settings.consensus_parameters import CONSENSUS_PARAMETERS
from swarm_consensus.core.settings.draft import ReadingState, SwarmDraft
from swarm_consensus.core.settings.names.renaming import TOPIC_PARAMETERS
from swarm_consensus.core.settings.network_parameters import (
    KEYS_PARAMETERS,
    LINK_PARAMETERS,
    NETWORK_PARAMETERS,
    STORAGE_PARAMETERS,
)
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.process_parameters import PROCESS_PARAMETERS
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values
from swarm_consensus.core.settings.yaml_tree import Fields

SectionT = TypeVar('SectionT', bound='Section')


@dataclass(frozen=True)
class Section:
    """
    A mapping of parameters under a top-level key. Its values become `swarm.<key>`.

    :param owned: parameters that are set automatically, each with the key that it derives from.
    :param executable: the node whose parameters these are, if any.
    :param rank: position in the default file.
    """

    key: str
    description: str
    parameters: tuple[Parameter, ...]
    owned: Mapping[str, str] = field(default_factory=dict)
    executable: str = ''
    rank: int = LAST

    @property
    def where(self) -> str:
        """The name of the section in errors."""
        return self.key

    def writable(self) -> tuple[Parameter, ...]:
        """Return the parameters that the file may set."""
        return tuple(p for p in self.parameters if p.name not in self.owned)


@dataclass(frozen=True, kw_only=True)
class NamedSection(Section):
    """
    A mapping of parameters for each name that the user chooses.

    :param listed_in: the parameter of consensus_node that lists the names.
    :param parameter_name: returns the parameter of consensus_node for a name and a key.
    :param example: the name in the default file.
    :param names: the rule for the names, which become parts of parameter and directory names.
    """

    listed_in: str = ''
    parameter_name: Callable[[str, str], str] = '{}.{}'.format
    example: str = 'name'
    placeholder: str = 'name'
    names: NameKind = NameKind.ROBOT

    @property
    def where(self) -> str:
        """The name of the section in errors."""
        return f'{self.key}.<{self.placeholder}>'


@dataclass(frozen=True, kw_only=True)
class RobotSection(Section):
    """
    The parameters of one node of each robot; a robot may override them.

    Its values become `robot.<attribute or key>`, which is None if the node does not run.

    :param switch: the key and the value that turn the node on. If the value is text, the user may
        write it in place of the mapping.
    :param derived: returns the parameters that the node takes from other parts of the file.
    :param defaults: returns the values of keys that the file omits, or None if the rest of the file
        does not need the node.
    """

    switch: tuple[str, Value] | None = None
    defaults: Callable[[Swarm, Robot], Values | None] = lambda swarm, robot: {}
    attribute: str = ''
    derived: Callable[[Swarm], Values] = lambda swarm: {}


@dataclass(frozen=True, kw_only=True)
class NodeList(Section):
    """
    A list of nodes for each robot, `robot.<key>`; a robot may replace it or override parameters.

    :param derived: returns the parameters that a node takes from other parts of the file.
    :param override: example of an override, for the default file.
    :param belief_periods_s: returns, by subject, the time between two beliefs that the given keys
        of a node cause.
    """

    derived: Callable[[Swarm, Values], Values] = lambda swarm, values: {}
    override: str = ''
    belief_periods_s: Callable[[Mapping[str, Any]], Mapping[str, float]] = lambda given: {}


@dataclass(frozen=True)
class ParameterTable:
    """A table of `swarm params` and docs/parameters.md; `rank` is its position."""

    title: str
    section: Section
    note: str = ''
    rank: int = LAST


@dataclass(frozen=True, kw_only=True)
class YamlSchema:
    """
    Everything that one manifest adds to swarm.yaml.

    :param prepare: rewrites the tree before it is read.
    :param complete: adds to the draft before it is checked.
    :param checks: find parts of the file that do not fit together. Do not copy the rules of a node
        here: its validator runs before it is started.
    :param mistakes: finds settings that are wrong, but that a release has accepted. `swarm check`
        fails on them, and a start only warns.
    :param warnings: finds settings that are valid but probably mistaken.
    :param summary: returns lines for the summary of `swarm check`.
    :param consensus: derives parameters of a robot's consensus_node from its other nodes. The file
        can override them unless they are `owned`.
    :param owned: added to `Section.owned` of the section `consensus`.
    :param loopback: parameters that make consensus_node receive its own messages when set.
    :param code_problems: imports the user's code that the values of consensus_node name, and
        returns all problems with it.
    """

    sections: tuple[Section, ...] = ()
    tables: tuple[ParameterTable, ...] = ()
    prepare: Callable[[Fields, ReadingState], Fields] = lambda tree, state: tree
    complete: Callable[[SwarmDraft, ReadingState], SwarmDraft] = lambda draft, state: draft
    checks: tuple[Callable[[SwarmDraft], Iterable[Problem]], ...] = ()
    mistakes: Callable[[Swarm], Iterable[str]] = lambda swarm: ()
    warnings: Callable[[Swarm], Iterable[str]] = lambda swarm: ()
    summary: Callable[[Swarm], Iterable[str]] = lambda swarm: ()
    consensus: Callable[[Swarm, Robot], Values] = lambda swarm, robot: {}
    owned: Mapping[str, str] = field(default_factory=dict)
    loopback: tuple[str, ...] = ()
    code_problems: Callable[[Mapping[str, Any]], Iterable[str]] = lambda values: ()


SWARM = Parameter(
    'swarm',
    '',
    'Name of the swarm. Frames of other swarms are dropped.',
    required=True,
    tier='main',
)
ROBOTS = Parameter(
    'robots',
    3,
    'The number of robots (named robot_1, robot_2, ...), their names, or a mapping for each.',
    minimum=1,
    maximum=1000,
    required=True,
    tier='main',
)
NETWORK = Section('network', 'How the robots find each other.', NETWORK_PARAMETERS, rank=1)
STORAGE = Section('storage', 'Where robots keep their data.', STORAGE_PARAMETERS, rank=2)
KEYS = Section('keys', 'Keys with which robots sign their messages.', KEYS_PARAMETERS, rank=3)
TOPIC = NamedSection(
    'topics',
    'Other names and QoS. A value is a new name, relative to the namespace of each robot or '
    'absolute, or a mapping: {name: ..., depth: 50, reliability: reliable}.',
    TOPIC_PARAMETERS,
    rank=4,
)
SUBJECT = NamedSection(
    'subjects',
    "What robots decide on, and how. The policy of 'sign' also applies to 'sign/object_17'.",
    (SUBJECT_PARAMETERS[0], LABELS_FILE, *QUESTION_PARAMETERS, *SUBJECT_PARAMETERS[1:]),
    listed_in='subjects',
    parameter_name=subject_parameter_name,
    example='sign',
    names=NameKind.SUBJECT,
    rank=60,
)
PROCESSES = RobotSection(
    'processes',
    'How the nodes of a robot are divided into processes, and supervised.',
    PROCESS_PARAMETERS,
    rank=4,
)
_CONSENSUS = RobotSection(
    'consensus',
    'Parameters of consensus_node.',
    CONSENSUS_PARAMETERS,
    {
        'swarm': 'swarm',
        'robot': 'robots',
        'robots': 'robots',
        'members_commands': 'robots',
        'weights': 'consensus.weight',
        'storage_folder': 'storage.folder',
        'storage_on_damage': 'storage.on_damage',
        'keys_folder': 'keys.folder',
        **{each.name: each.name for each in LINK_PARAMETERS},
    },
    CONSENSUS_NODE,
    rank=5,
)


@cache
def schemas() -> tuple[YamlSchema, ...]:
    """Return the schemas of all manifests that have one."""
    return tuple(each.load(each.schema) for each in all_manifests() if each.schema)


@cache
def sections() -> dict[str, Section]:
    """Return all sections by key, in the order of the default file."""
    found = [NETWORK, STORAGE, KEYS, TOPIC, PROCESSES, SUBJECT]
    owned = dict(_CONSENSUS.owned)
    for schema in schemas():
        found += schema.sections
        owned |= schema.owned
    owned |= {s.listed_in: s.key for s in found if isinstance(s, NamedSection) and s.listed_in}
    found.append(replace(_CONSENSUS, owned=owned))
    return {section.key: section for section in sorted(found, key=lambda section: section.rank)}


def sections_of(kind: type[SectionT]) -> list[SectionT]:
    """Return the sections of exactly one kind, in the order of the default file."""
    return [section for section in sections().values() if type(section) is kind]
