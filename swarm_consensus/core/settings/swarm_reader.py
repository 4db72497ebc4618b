"""Reads the tree of a swarm.yaml into a draft; records each problem and continues."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
import re

from swarm_consensus.core.base.graph.name_rules import NameKind, name_problem
from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.decide.policy.policy import labels_max
from swarm_consensus.core.settings.draft import (
    EntryDraft,
    ReadingState,
    RobotDraft,
    Setting,
    Settings,
    SwarmDraft,
    text,
    value_of,
)
from swarm_consensus.core.settings.names.topics import NAMES
from swarm_consensus.core.settings.problems import REMOVED_SETTINGS, did_you_mean, listed
from swarm_consensus.core.settings.scalars import read_value
from swarm_consensus.core.settings.schema import (
    ROBOTS,
    SUBJECT,
    TOPIC,
    NamedSection,
    NodeList,
    RobotSection,
    Section,
    sections,
    sections_of,
)
from swarm_consensus.core.settings.yaml_tree import Fields, Text, Tree, YamlField, YamlList

_HOST = re.compile(r'(?!-)([\w-]{1,63}\.)*[\w-]{1,63}\.?', re.ASCII)
_TEXT = Parameter('name', '', 'A name.')


class SwarmReader(ReadingState):
    """Reader for one file."""

    def draft(self, tree: Fields, file: str) -> SwarmDraft:
        """Return the draft of the file, omitting its invalid parts."""
        self._reject_unknown_keys(tree, '', ('swarm', 'robots', *sections()))
        nameless = Setting('', tree.line, 'robots')
        common = RobotDraft(
            nameless,
            nameless,
            {s.key: self._read_section(tree, s) for s in sections_of(RobotSection)},
            {s.key: self._read_nodes(tree.get(s.key), s.key, s) for s in sections_of(NodeList)},
        )
        return SwarmDraft(
            file=file,
            name=self._read_swarm_name(tree),
            robots=self._read_robots(tree, common),
            common=common,
            sections={s.key: self._read_section(tree, s) for s in sections_of(Section)},
            named={
                s.key: self._read_named_section(tree, s, common) for s in sections_of(NamedSection)
            },
            unread=self.unread,
        )

    def _read_swarm_name(self, tree: Fields) -> str:
        field = tree.get('swarm')
        if field is None:
            message = (
                'swarm: missing; name the swarm, to separate it from other swarms on the network'
            )
            self.note(tree.line, message)
            return ''
        setting = self._read_name(field, NameKind.SWARM, 'swarm')
        return '' if setting is None else text(setting)

    def _read_section(self, tree: Fields, section: Section, prefix: str = '') -> Settings:
        field = tree.get(section.key)
        path = prefix + section.key
        if field is None:
            return {}
        switch = section.switch if isinstance(section, RobotSection) else None
        if switch and isinstance(switch[1], str) and _is_word(field.value):
            parameter = next(p for p in section.parameters if p.name == switch[0])
            setting = self._read_value(parameter, field.value, path, field.line)
            return {} if setting is None else {parameter.name: setting}
        return self._read_settings(field.value, section, path)

    def _read_named_section(
        self, tree: Fields, section: NamedSection, common: RobotDraft
    ) -> tuple[EntryDraft, ...]:
        field = tree.get(section.key)
        found = []
        for entry in () if field is None else self._read_mapping(field.value, section.key):
            path = f'{section.key}.{entry.key}'
            if section is TOPIC:
                settings = self._read_topic(entry, path)
            else:
                if problem := name_problem(section.names, entry.key, path):
                    self.note(entry.line, problem)
                # Skip parsing thousands of labels that are rejected anyway.
                skip = section is SUBJECT and self._has_too_many_labels(entry.value, path, common)
                settings = self._read_settings(
                    entry.value, section, path, ('labels',) if skip else ()
                )
            name = Setting(entry.key, entry.line, path)
            found.append(EntryDraft(name, settings, entry.line, path))
        return tuple(found)

    def _read_topic(self, entry: YamlField, path: str) -> Settings:
        declared = next((name for name in NAMES if name.key == entry.key), None)
        if declared is None:
            self._report_unknown_key(entry, 'topics', [name.key for name in NAMES])
            return {}
        if isinstance(entry.value, Text) and not entry.value.empty:  # just the new name
            settings = {'name': Setting(entry.value.text, entry.line, path)}
        else:
            settings = self._read_settings(entry.value, TOPIC, path)
        if renamed := settings.get('name'):
            if problem := name_problem(NameKind.PATH, text(renamed), renamed.path):
                self.note(renamed.line, problem)
            elif declared.shared and not text(renamed).startswith('/'):
                problem = 'but all robots share this topic; begin it with `/`'
                self.note(renamed.line, f'{renamed.path} is "{text(renamed)}", {problem}')
        if not declared.overridable and settings.keys() - {'name'}:
            self.note(entry.line, f'{path}: has no QoS to set; only its `name` can change')
        return settings

    def _has_too_many_labels(self, tree: Tree, path: str, common: RobotDraft) -> bool:
        """Return True and record a problem if a subject's evidence would not fit in a frame."""
        labels = tree.get('labels') if isinstance(tree, Fields) else None
        if labels is None or not isinstance(labels.value, YamlList):
            return False
        size = value_of(common.consensus, sections()['consensus'].parameters, 'frame_bytes_max')
        count = len(labels.value.items)
        most = labels_max(size)
        if count > most:
            self.note(
                labels.line,
                f'{path}.labels has {count} labels; evidence on at most {most} fits into a frame '
                f'of consensus.frame_bytes_max ({size})',
                f'{path}.labels',
            )
        return count > most

    def _read_robots(self, tree: Fields, common: RobotDraft) -> tuple[RobotDraft, ...]:
        field = tree.get('robots')
        if field is None:
            message = 'robots: missing; say how many (`robots: 3`), or name them in a list'
            self.note(tree.line, message)
        elif _is_word(field.value):
            if count := self._read_value(ROBOTS, field.value, 'robots', field.line):
                assert isinstance(count.value, int)
                names = (f'robot_{n + 1}' for n in range(count.value))
                return tuple(common.named(replace(count, value=name)) for name in names)
        elif not isinstance(field.value, YamlList):
            message = 'robots: must be a number, a list of names or a list of mappings with `name`'
            self.note(field.line, message)
        elif not (items := field.value.items):
            self.note(field.line, 'robots: is empty; a swarm has at least one robot')
        elif len(items) > ROBOTS.maximum:
            message = f'robots has {len(items)} entries, but must have {ROBOTS.maximum} at most'
            self.note(field.line, message, 'robots')
        else:
            robots = [
                self._read_robot(item, f'robots[{n}]', common) for n, item in enumerate(items)
            ]
            if None in robots:
                self.unread.add('robots')
            return tuple(robot for robot in robots if robot is not None)
        return ()

    def _read_robot(self, tree: Tree, path: str, common: RobotDraft) -> RobotDraft | None:
        if isinstance(tree, Text):
            name = self._read_name(YamlField('', tree, tree.line), NameKind.ROBOT, path)
            return None if name is None else common.named(name)
        fields = self._read_mapping(tree, path)
        keys = [key for key in sections() if key in common.sections or key in common.nodes]
        self._reject_unknown_keys(fields, path, ('name', 'namespace', 'host', *keys))
        merged = {
            s.key: {**common.sections[s.key], **self._read_section(fields, s, f'{path}.')}
            for s in sections_of(RobotSection)
        }
        nodes = {
            s.key: self._read_robot_nodes(fields, path, s, common) for s in sections_of(NodeList)
        }
        if fields.get('name') is None:
            self.note(tree.line, f'{path}.name: missing. Name of the robot, unique in the swarm.')
        name = self._read_name(fields.get('name'), NameKind.ROBOT, f'{path}.name')
        if name is None:
            return None
        space = self._read_name(fields.get('namespace'), NameKind.PATH, f'{path}.namespace') or name
        space = replace(space, value='/' + text(space).lstrip('/'))
        return RobotDraft(name, space, merged, nodes, self._read_host(fields.get('host'), path))

    def _read_host(self, field: YamlField | None, robot: str) -> str:
        """Return a robot's host; '' if it is absent, or invalid and recorded as a problem."""
        setting = field and self._read_value(_TEXT, field.value, f'{robot}.host', field.line)
        if not setting:
            return ''
        if not _HOST.fullmatch(text(setting)):
            problem = 'but must be a host name or an IPv4 address'
            self.note(setting.line, f'{setting.path} is "{text(setting)}", {problem}')
            return ''
        return text(setting)

    def _read_nodes(
        self, field: YamlField | None, path: str, section: NodeList
    ) -> tuple[EntryDraft, ...]:
        items = () if field is None else self._read_list(field.value, path)
        found: list[EntryDraft] = []
        for number, tree in enumerate(items):
            place = f'{path}[{number}]'
            settings = self._read_settings(tree, section, place, ('name',))
            default = section.executable
            if len(items) > 1 and 'subject' in settings:
                words = ''.join(c if c.isalnum() else '_' for c in text(settings['subject']))
                default = f'{default.removesuffix("_node")}_{words}'
            elif any(text(node.name) == default for node in found):
                default = f'{default}_{number + 1}'
            named = tree.get('name') if isinstance(tree, Fields) else None
            name = self._read_name(named, NameKind.ROBOT, f'{place}.name')
            name = name or Setting(default, tree.line, f'{place}.name')
            found.append(EntryDraft(name, settings, tree.line, place))
        return tuple(found)

    def _read_robot_nodes(
        self, robot: Fields, path: str, section: NodeList, common: RobotDraft
    ) -> tuple[EntryDraft, ...]:
        """Return a robot's own list of nodes, or the common nodes with its overrides."""
        key = section.key
        field = robot.get(key)
        path = f'{path}.{key}'
        shared = common.nodes[key]
        if field is None:
            return shared
        if isinstance(field.value, YamlList):
            return self._read_nodes(field, path, section)
        changes = self._read_settings(field.value, section, path)
        if changes and not shared:
            self.note(field.line, f'{path}: changes the nodes of `{key}`, but there are none')
        return tuple(replace(node, settings={**node.settings, **changes}) for node in shared)

    def _read_settings(
        self, tree: Tree, section: Section, path: str, besides: Sequence[str] = ()
    ) -> dict[str, Setting]:
        """Read a mapping of parameters, except the keys `besides`."""
        found: dict[str, Setting] = {}

        def collect(tree: Tree, path: str, prefix: str, besides: Sequence[str]) -> None:
            """Read one level; `prefix` is its group name, including the dot."""
            writable = {p.name: p for p in section.writable() if p.name.startswith(prefix)}
            here = [name.removeprefix(prefix).split('.') for name in writable]
            for field in self._read_mapping(tree, path):
                name = prefix + field.key
                place = f'{path}.{field.key}'
                if field.key in besides:
                    continue
                if name in found:  # such as `a: {b: 1}` together with `a.b: 1`
                    self.note(field.line, f'{place}: already set in line {found[name].line}')
                elif name in writable:
                    if setting := self._read_value(writable[name], field.value, place, field.line):
                        found[name] = setting
                elif any(words[0] == field.key for words in here):
                    collect(field.value, place, f'{name}.', ())
                elif source := section.owned.get(name):
                    self.note(field.line, f'{place}: is not set here; it follows from `{source}`')
                else:
                    self._report_unknown_key(field, path, [*besides, *(words[0] for words in here)])

        collect(tree, path, '', besides)
        return found

    def _read_mapping(self, tree: Tree, path: str) -> Fields:
        """Return a tree as a mapping; empty is allowed, and other types are recorded as errors."""
        if isinstance(tree, Fields):
            return tree
        if isinstance(tree, YamlList):
            self.note(tree.line, f'{path} is a list, but must be a mapping (`key: value`)')
        elif not tree.empty:
            self.note(tree.line, f'{path} is "{tree.text}", but must be a mapping (`key: value`)')
        return Fields((), tree.line)

    def _read_list(self, tree: Tree, path: str) -> tuple[Tree, ...]:
        """Return a list's items; empty is allowed, and other types are recorded as errors."""
        if isinstance(tree, YamlList):
            return tree.items
        if isinstance(tree, Fields):
            self.note(tree.line, f'{path} is a mapping, but must be a list; begin it with `- `')
        elif not tree.empty:
            self.note(tree.line, f'{path} is "{tree.text}", but must be a list')
        return ()

    def _read_value(self, parameter: Parameter, tree: Tree, path: str, line: int) -> Setting | None:
        """Return a parameter's value, or record a problem and return None if it is invalid."""
        try:
            return Setting(read_value(parameter, tree, path), line, path)
        except ValueError as error:
            # Report the value's own line, which may be below its key.
            place = tree.line if _is_word(tree) else line
            self.note(place, str(error), path)
            return None

    def _read_name(self, field: YamlField | None, kind: NameKind, path: str) -> Setting | None:
        """Return a valid name; None if it is absent, or invalid and recorded as a problem."""
        setting = None if field is None else self._read_value(_TEXT, field.value, path, field.line)
        if setting and (problem := name_problem(kind, text(setting), path)):
            self.note(setting.line, problem)
            return None
        return setting

    def _reject_unknown_keys(self, fields: Fields, path: str, known: Sequence[str]) -> None:
        for field in fields:
            if field.key not in known:
                self._report_unknown_key(field, path, known)

    def _report_unknown_key(self, field: YamlField, path: str, known: Iterable[str]) -> None:
        """Record an unknown, misplaced or removed key."""
        place = f'{path}.{field.key}' if path else field.key
        if effect := REMOVED_SETTINGS.get(field.key):
            self.note(field.line, f'{place}: this setting was removed, and {effect}; delete it')
            return
        names = dict.fromkeys(known)
        hint = did_you_mean(field.key, names) or f'; known here: {listed(names)}'
        # Subjects come first, because nodes repeat some of their keys.
        for section in (SUBJECT, *sections().values()):
            if section is not TOPIC and any(p.name == field.key for p in section.writable()):
                hint = f'; it belongs under {section.where}'
                break
        self.note(field.line, f'{place}: unknown key{hint}')


def _is_word(tree: Tree) -> bool:
    return isinstance(tree, Text) and not tree.empty
