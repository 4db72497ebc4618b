"""The command line of a node that launch is about to start, and the changes to it."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import pairwise
import json
from pathlib import Path
import re

from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.ros.processes.parameter_file import parameter_yaml
from swarm_consensus.operations.nav2_launch.parameter_files import (
    FlatParameters,
    parameters_for,
    read_sections,
    read_value,
)

ROS_ARGS = '--ros-args'
_INSTALLED = re.compile(r'.*/lib/(\w+)/([^/]+)')
# Programs whose node has another name by default.
_NODE_OF_PROGRAM = {'opennav_docking': 'docking_server', 'opennav_following': 'following_server'}
_COSTMAP_OF_SERVER = {'controller_server': 'local_costmap', 'planner_server': 'global_costmap'}
_DEFAULT_LAYERS = ('static_layer', 'obstacle_layer', 'inflation_layer')


class LaunchedNode:
    """
    One node of a process. Each method that changes it also records a line for the log.

    :ivar kind: the node's default name, such as 'amcl'.
    :ivar namespace: absolute, and '' for the root.
    """

    def __init__(self, command: NodeCommandLine, kind: str, namespace: str, name: str) -> None:
        self.command = command
        self.kind = kind
        self.namespace = namespace
        self.name = name
        self.full_name = f'{namespace}/{name}'
        self.parameters = parameters_for(self.full_name, command.sections)
        self.overrides: FlatParameters = {}
        self.new_rules: list[tuple[str, str]] = []
        self.changes: list[str] = []

    @property
    def is_costmap(self) -> bool:
        """Whether this is the local or the global costmap."""
        return self.kind in _COSTMAP_OF_SERVER.values()

    def layers(self) -> list[str]:
        """Return the ids of the layers and filters that a costmap loads."""
        plugins = self.parameters.get('plugins', _DEFAULT_LAYERS)
        return [*plugins, *self.parameters.get('filters', ())]

    def expand(self, topic: str) -> str:
        """Return the absolute name of a topic, before remapping."""
        if topic.startswith('~'):
            return self.full_name + topic[1:]
        return topic if topic.startswith('/') else f'{self.namespace}/{topic}'

    def resolve(self, topic: str) -> str:
        """Return the name of a topic in the graph. The first rule that matches applies."""
        for source, target in (*self.new_rules, *self.command.rules):
            node, _, name = source.replace('rostopic://', '').rpartition(':')
            if node in ('', self.name) and self.expand(name) == self.expand(topic):
                return self.expand(target)
        return self.expand(topic)

    def set(self, name: str, new: Value) -> None:
        """Override a parameter, unless it has that value."""
        old = self.parameters.get(name)
        if old != new:
            before = 'not set' if old is None else json.dumps(old)
            self.changes.append(f'{self.name}: {name} = {json.dumps(new)} (was {before})')
            self.parameters[name] = new
            self.overrides[name] = new

    def remap(self, topic: str, target: str) -> None:
        """Remap a topic for the whole process, unless it resolves to `target`."""
        old = self.resolve(topic)
        if old != target:
            self.changes.append(f'{self.name}: topic {topic} -> {target} (was {old})')
            self.new_rules.insert(0, (self.expand(topic), target))


class NodeCommandLine:
    """
    A command line with `--ros-args`.

    :ivar nodes: the main node of the process, and then its costmaps.
    :raises ValueError: a parameter file is unreadable.
    """

    def __init__(self, words: Sequence[str]) -> None:
        self._words = list(words)
        self._start = self._words.index(ROS_ARGS) + 1
        # A prefix, such as `nice` or `xterm -e`, may precede the program.
        installed = next(filter(None, map(_INSTALLED.fullmatch, words[: self._start])), None)
        self.package, self.program = installed.groups() if installed else ('', Path(words[0]).name)
        self.rules: list[tuple[str, str]] = []
        self.sections: dict[str, FlatParameters] = {}
        for option, text in pairwise(words[self._start :]):
            self._read_option(option, text)
        self.nodes = self._nodes()

    @property
    def is_container(self) -> bool:
        """Whether the process loads components, which do not read its command line."""
        return self.program.startswith('component_container')

    def moved_to(self, namespace: str) -> NodeCommandLine:
        """Return the original command, in another namespace."""
        moved = NodeCommandLine(self._with_rules([('__ns', namespace)]))
        node = moved.nodes[0]
        node.changes.append(f'{node.name}: namespace {namespace} (was /)')
        return moved

    def written(self, file: Path) -> list[str]:
        """Return the changed command line, and write any changed parameters to `file`."""
        words = self._with_rules(rule for node in self.nodes for rule in node.new_rules)
        # rcl merges sections of the same name, so only a new pattern is sure to be applied last.
        content = ''.join(
            parameter_yaml(f'/**{node.full_name}', node.overrides)
            for node in self.nodes
            if node.overrides
        )
        if not content:
            return words
        file.write_text(content, encoding='utf-8')
        return [*words, '--params-file', str(file)]

    def _with_rules(self, rules: Iterable[tuple[str, str]]) -> list[str]:
        added = [word for source, target in rules for word in ('-r', f'{source}:={target}')]
        return [*self._words[: self._start], *added, *self._words[self._start :]]

    def _read_option(self, option: str, text: str) -> None:
        left, _, right = text.partition(':=')
        if option in ('-r', '--remap'):
            self.rules.append((left, right))
        elif option in ('-p', '--param'):
            node, _, name = left.rpartition(':')
            self.sections.setdefault(f'/{node or "**"}', {})[name] = read_value(right)
        elif option == '--params-file':
            for pattern, parameters in read_sections(text).items():
                self.sections.setdefault(pattern, {}).update(parameters)

    def _nodes(self) -> list[LaunchedNode]:
        first_rules = dict(reversed(self.rules))
        namespace = first_rules.get('__ns', '').rstrip('/')
        kind = _NODE_OF_PROGRAM.get(self.program, self.program)
        nodes = [LaunchedNode(self, kind, namespace, first_rules.get('__node', kind))]
        for server, costmap in _COSTMAP_OF_SERVER.items():
            # Unlike its server, a costmap in a container does read the command line.
            if kind == server or self.is_container:
                nodes.append(LaunchedNode(self, costmap, f'{namespace}/{costmap}', costmap))
        return nodes
