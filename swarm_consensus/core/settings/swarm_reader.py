"""Reads the tree of a whole swarm.yaml into a draft."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from swarm_consensus.core.decisions.policy import labels_max
from swarm_consensus.core.graph.name_rules import NameKind, name_problem
from swarm_consensus.core.graph.topics import NAMES
from swarm_consensus.core.settings.draft import (
    InferenceDraft,
    RobotDraft,
    Setting,
    Settings,
    SubjectDraft,
    SwarmDraft,
    text,
)
from swarm_consensus.core.settings.parameter import Parameter
from swarm_consensus.core.settings.schema import (
    AGENTS,
    CONSENSUS,
    GATE,
    INFERENCE,
    JUDGE,
    KEYS,
    MEMORY,
    NETWORK,
    ROBOT_KEYS,
    ROBOTS,
    SIMULATION,
    STORAGE,
    STREAM,
    SUBJECT,
    TOP_KEYS,
    TOPIC,
    WORKER,
    Section,
)
from swarm_consensus.core.settings.section_reader import SectionReader
from swarm_consensus.core.settings.yaml_tree import Fields, Text, Tree, YamlField, YamlList
from swarm_consensus.features.agents.manifest import AGENT_NODE
from swarm_consensus.features.tasks.worker.settings import WORKER_TYPE
from swarm_consensus.inference.manifest import INFERENCE_NODE

# The nodes that provide evidence, by the section that configures them.
_NODES = {INFERENCE.where: INFERENCE_NODE, JUDGE.where: AGENT_NODE}
_TEXT = Parameter('name', '', 'A name.')
_FRAME_BYTES_MAX = next(p.default for p in CONSENSUS.parameters if p.name == 'frame_bytes_max')


class SwarmReader(SectionReader):
    """Reader for one file, which collects errors in `problems`."""

    def __init__(self) -> None:
        super().__init__()
        # Settings that are common to all robots.
        self._worker: Settings = {}
        self._gate: Settings = {}
        self._judges: tuple[InferenceDraft, ...] = ()

    def draft(self, tree: Fields) -> SwarmDraft:
        """Return the draft of the file, omitting its invalid parts."""
        for field in tree:
            if field.key not in TOP_KEYS:
                self.unknown(field, '', TOP_KEYS)
        consensus = self._section(tree, 'consensus', CONSENSUS)
        inference = self._models(tree.get('inference'), 'inference', INFERENCE)
        self._judges = self._models(tree.get('judges'), 'judges', JUDGE)
        self._worker = self._worker_settings(tree.get('worker'), 'worker')
        self._gate = self._section(tree, 'velocity_gate', GATE)
        nameless = Setting('', tree.line, 'robots')
        robots = self._robots(tree, consensus, inference)
        return SwarmDraft(
            name=self._swarm_name(tree),
            robots=robots,
            network=self._section(tree, 'network', NETWORK),
            storage=self._section(tree, 'storage', STORAGE),
            keys=self._section(tree, 'keys', KEYS),
            simulation=self._section(tree, 'simulation', SIMULATION),
            topics=self._topics(tree.get('topics')),
            subjects=self._subjects(tree, consensus),
            common=self._with_common(nameless, nameless, consensus, inference),
            streams=self._named('streams', tree.get('streams'), STREAM),
            memories=self._named('memories', tree.get('memories'), MEMORY),
            agents=self._section(tree, 'agents', AGENTS),
            unread=frozenset(self.unread),
        )

    def _section(self, tree: Fields, key: str, section: Section) -> dict[str, Setting]:
        field = tree.get(key)
        return {} if field is None else self.settings(field.value, section, key)

    def _name(self, field: YamlField, kind: NameKind, path: str) -> Setting | None:
        """Return a valid name, or record a problem and return None."""
        setting = self.value(_TEXT, field.value, path, field.line)
        problem = '' if setting is None else name_problem(kind, text(setting), path)
        if problem:
            self.note(field.line, problem)
        return None if problem else setting

    def _swarm_name(self, tree: Fields) -> str:
        field = tree.get('swarm')
        if field is None:
            message = 'swarm: missing; name the swarm, so that others on the network stay apart'
            self.note(tree.line, message)
            return ''
        setting = self._name(field, NameKind.SWARM, 'swarm')
        return '' if setting is None else text(setting)

    def _topics(self, field: YamlField | None) -> dict[str, Settings]:
        found: dict[str, Settings] = {}
        known = {name.key: name for name in NAMES}
        for entry in () if field is None else self.fields(field.value, 'topics'):
            path = f'topics.{entry.key}'
            if entry.key not in known:
                self.unknown(entry, 'topics', known)
                continue
            settings: dict[str, Setting] = {}
            if isinstance(entry.value, Text) and not entry.value.empty:  # just the new name
                settings['name'] = Setting(entry.value.text, entry.line, path)
            else:
                settings = self.settings(entry.value, TOPIC, path)
            if 'name' in settings:
                renamed = settings['name']
                problem = name_problem(NameKind.PATH, text(renamed), renamed.path)
                if not problem and known[entry.key].shared and not text(renamed).startswith('/'):
                    problem = (
                        f'{renamed.path} is "{text(renamed)}", but all robots meet there; begin '
                        'it with `/`'
                    )
                if problem:
                    self.note(renamed.line, problem)
            if not known[entry.key].overridable and settings.keys() - {'name'}:
                self.note(entry.line, f'{path}: has no QoS to set; only its `name` can change')
            found[entry.key] = settings
        return found

    def _subjects(self, tree: Fields, consensus: Settings) -> tuple[SubjectDraft, ...]:
        field = tree.get('subjects')
        if field is None:
            # Subjects are optional: tasks, missions and keys work without them.
            return ()
        found = []
        for entry in self.fields(field.value, 'subjects'):
            path = f'subjects.{entry.key}'
            problem = name_problem(NameKind.SUBJECT, entry.key, path)
            if problem:
                self.note(entry.line, problem)
            # Skip parsing thousands of labels that are rejected anyway.
            besides = ('labels',) if self._too_many_labels(entry.value, path, consensus) else ()
            settings = self.settings(entry.value, SUBJECT, path, besides=besides)
            found.append(SubjectDraft(Setting(entry.key, entry.line, path), settings))
        return tuple(found)

    def _named(self, key: str, field: YamlField | None, section: Section) -> dict[str, Settings]:
        """Return the settings of each stream or memory kind."""
        found: dict[str, Settings] = {}
        for entry in () if field is None else self.fields(field.value, key):
            path = f'{key}.{entry.key}'
            # The key is used as a directory name or as part of a parameter name.
            problem = name_problem(NameKind.ROBOT, entry.key, path)
            if problem:
                self.note(entry.line, problem)
            found[entry.key] = self.settings(entry.value, section, path)
        return found

    def _too_many_labels(self, tree: Tree, path: str, consensus: Settings) -> bool:
        """Return True and record a problem if a subject's evidence would not fit in a frame."""
        labels = tree.get('labels') if isinstance(tree, Fields) else None
        if labels is None or not isinstance(labels.value, YamlList):
            return False
        given = consensus.get('frame_bytes_max')
        frame_bytes_max = _FRAME_BYTES_MAX if given is None else given.value
        assert isinstance(frame_bytes_max, int)
        count, most = len(labels.value.items), labels_max(frame_bytes_max)
        if count <= most:
            return False
        self.note(
            labels.line,
            f'{path}.labels has {count} labels; evidence on at most {most} fits into a frame of '
            f'consensus.frame_bytes_max ({frame_bytes_max})',
        )
        self.unread.add(f'{path}.labels')
        return True

    def _robots(
        self, tree: Fields, consensus: Settings, inference: tuple[InferenceDraft, ...]
    ) -> tuple[RobotDraft, ...]:
        field = tree.get('robots')
        if field is None:
            message = 'robots: missing; say how many (`robots: 3`), or name them in a list'
            self.note(tree.line, message)
            return ()
        if isinstance(field.value, YamlList):
            if len(field.value.items) > ROBOTS.maximum:
                message = f'has {len(field.value.items)} entries, but must have {ROBOTS.maximum}'
                self.note(field.line, f'robots {message} at most')
                self.unread.add('robots')
                return ()
            entries = [
                self._robot(item, f'robots[{number}]', consensus, inference)
                for number, item in enumerate(field.value.items)
            ]
            if not entries:
                self.note(field.line, 'robots: is empty; a swarm has at least one robot')
            if None in entries:
                self.unread.add('robots')
            return tuple(entry for entry in entries if entry is not None)
        if not isinstance(field.value, Text) or field.value.empty:
            self.note(
                field.line,
                'robots: must be a number, a list of names or a list of mappings with `name`',
            )
            return ()
        count = self.value(ROBOTS, field.value, 'robots', field.line)
        if count is None:
            return ()
        assert isinstance(count.value, int)
        names = [Setting(f'robot_{n + 1}', field.line, 'robots') for n in range(count.value)]
        return tuple(self._plain_robot(name, consensus, inference) for name in names)

    def _plain_robot(
        self, name: Setting, consensus: Settings, inference: tuple[InferenceDraft, ...]
    ) -> RobotDraft:
        namespace = replace(name, value=f'/{name.value}')
        return self._with_common(name, namespace, consensus, inference)

    def _with_common(
        self,
        name: Setting,
        namespace: Setting,
        consensus: Settings,
        inference: tuple[InferenceDraft, ...],
    ) -> RobotDraft:
        common = (self._worker, self._gate, self._judges)
        return RobotDraft(name, namespace, consensus, inference, *common)

    def _robot(
        self, tree: Tree, path: str, consensus: Settings, inference: tuple[InferenceDraft, ...]
    ) -> RobotDraft | None:
        if isinstance(tree, Text):
            name = self._name(YamlField('', tree, tree.line), NameKind.ROBOT, path)
            return None if name is None else self._plain_robot(name, consensus, inference)
        fields = self.fields(tree, path)
        for field in fields:
            if field.key not in ROBOT_KEYS:
                self.unknown(field, path, ROBOT_KEYS)
        own = fields.get('consensus')
        if own is not None:
            settings = self.settings(own.value, CONSENSUS, f'{path}.consensus')
            consensus = {**consensus, **settings}
        inference = self._own_models(fields, path, INFERENCE, inference)
        named = fields.get('name')
        if named is None:
            self.note(tree.line, f'{path}.name: missing. Name of the robot, unique in the swarm.')
            return None
        name = self._name(named, NameKind.ROBOT, f'{path}.name')
        if name is None:
            return None
        robot = self._plain_robot(name, consensus, inference)
        worker = self._worker_settings(fields.get('worker'), f'{path}.worker')
        judges = self._own_models(fields, path, JUDGE, self._judges)
        robot = replace(robot, worker={**self._worker, **worker}, judges=judges)
        gated = fields.get('velocity_gate')
        if gated is not None:
            gate = self.settings(gated.value, GATE, f'{path}.velocity_gate')
            robot = replace(robot, gate={**self._gate, **gate})
        spaced = fields.get('namespace')
        if spaced is None:
            return robot
        namespace = self._name(spaced, NameKind.PATH, f'{path}.namespace')
        if namespace is None:
            return robot
        absolute = '/' + text(namespace).lstrip('/')
        return replace(robot, namespace=replace(namespace, value=absolute))

    def _worker_settings(self, field: YamlField | None, path: str) -> dict[str, Setting]:
        if field is None:
            return {}
        if isinstance(field.value, Text) and not field.value.empty:  # shorthand for the type
            setting = self.value(WORKER_TYPE, field.value, path, field.line)
            return {} if setting is None else {'type': setting}
        return self.settings(field.value, WORKER, path)

    def _models(
        self, field: YamlField | None, path: str, section: Section
    ) -> tuple[InferenceDraft, ...]:
        """Read a list of inference or agent nodes."""
        if field is None:
            return ()
        items = self.items(field.value, path)
        return tuple(
            self._model(item, f'{path}[{number}]', section, alone=len(items) == 1)
            for number, item in enumerate(items)
        )

    def _model(self, tree: Tree, path: str, section: Section, *, alone: bool) -> InferenceDraft:
        settings = self.settings(tree, section, path, besides=('name',))
        subject = settings.get('subject')
        default = _NODES[section.where]
        if not alone and subject is not None:
            words = ''.join(c if c.isalnum() else '_' for c in text(subject))
            default = f'{default.removesuffix("_node")}_{words}'
        name = Setting(default, tree.line, f'{path}.name')
        named = tree.get('name') if isinstance(tree, Fields) else None
        if named is not None:
            name = self._name(named, NameKind.ROBOT, f'{path}.name') or name
        return InferenceDraft(name, settings, tree.line, path)

    def _own_models(
        self, robot: Fields, path: str, section: Section, shared: Sequence[InferenceDraft]
    ) -> tuple[InferenceDraft, ...]:
        """Return a robot's model nodes: its own list, or the common nodes with its overrides."""
        field, path = robot.get(section.where), f'{path}.{section.where}'
        if field is None:
            return tuple(shared)
        if isinstance(field.value, YamlList):
            return self._models(field, path, section)
        changes = self.settings(field.value, section, path)
        if changes and not shared:
            where = section.where
            self.note(field.line, f'{path}: changes the nodes of `{where}`, but there are none')
        return tuple(replace(node, settings={**node.settings, **changes}) for node in shared)
