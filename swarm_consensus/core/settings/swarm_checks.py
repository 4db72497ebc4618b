"""
Checks that the parts of a swarm.yaml fit together; each check looks at one rule.

Do not copy a rule of a node to here: `swarm check` runs the validation of the nodes as well.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from pathlib import Path

from swarm_consensus.core.decisions.policy import quorum_of
from swarm_consensus.core.decisions.settings import serving
from swarm_consensus.core.fusion.checks import FUSED_CHECKS
from swarm_consensus.core.graph.name import CONSENSUS_NODE
from swarm_consensus.core.settings.draft import (
    InferenceDraft,
    RobotDraft,
    Setting,
    Settings,
    SwarmDraft,
    text,
    texts,
)
from swarm_consensus.core.settings.parameter import Parameter
from swarm_consensus.core.settings.problems import Problem, did_you_mean, listed
from swarm_consensus.core.settings.schema import CONSENSUS, INFERENCE, JUDGE, SUBJECT, Section
from swarm_consensus.core.settings.swarm_paths import expanded, missing, resolve
from swarm_consensus.core.settings.value_check import format_number
from swarm_consensus.features.agents.checks import AGENT_CHECKS
from swarm_consensus.features.agents.judge.checks import JUDGE_CHECKS
from swarm_consensus.features.agreed.checks import AGREED_CHECKS
from swarm_consensus.features.recall.checks import MEMORY_CHECKS
from swarm_consensus.features.stop.checks import GATE_CHECKS
from swarm_consensus.features.tasks.worker.checks import WORKER_CHECKS
from swarm_consensus.inference.labels import distinct

# Same limit as in the nodes. ImageNet labels with their synonyms have up to 185 characters.
LABEL_LENGTH_MAX = 256
# Maximum number of unknown model labels to report, since each needs a similarity search.
STRANGERS_SHOWN_MAX = 10


def check_draft(draft: SwarmDraft) -> list[Problem]:
    """Return all inconsistencies between the parts of a file."""
    return [problem for check in _CHECKS for problem in check(draft)]


def check_files(
    draft: SwarmDraft, folder: Path, robots: Collection[str] | None = None
) -> list[Problem]:
    """
    Return a problem for each referenced file that is missing.

    :param folder: the directory of swarm.yaml.
    :param robots: check only the files of these robots; None checks all.
    """
    problems = []
    folders = [draft.storage.get('folder'), draft.keys.get('folder')]
    for robot in draft.robots:
        if robots is not None and text(robot.name) not in robots:
            continue
        folders.append(robot.consensus.get('record'))
        for section, node in _models(robot):
            for parameter in section.parameters:
                setting = node.settings.get(parameter.name)
                if setting is None or not parameter.file:
                    continue
                if not (text(setting) or parameter.required):
                    continue
                problem = _file_problem(setting, folder)
                if problem:
                    problems.append(Problem(setting.line, problem))
    return problems + [problem for setting in folders for problem in _folder_problems(setting)]


def _folder_problems(setting: Setting | None) -> Iterator[Problem]:
    """Check that a directory path can be expanded; it need not exist yet."""
    if setting is None:
        return
    try:
        expanded(text(setting))
    except ValueError as error:
        yield Problem(setting.line, f'{setting.path} is "{text(setting)}", but {error}')


def _file_problem(setting: Setting, folder: Path) -> str:
    if not text(setting):
        return f'{setting.path} is "", but must name a file'
    try:
        problem = missing(resolve(text(setting), folder))
    except ValueError as error:
        problem = str(error)
    return f'{setting.path} is "{text(setting)}", but {problem}' if problem else ''


def _number(settings: Settings, section: Section, name: str) -> float:
    """Return a numeric setting from the file, or its default."""
    setting = settings.get(name)
    value = _declared(section, name).default if setting is None else setting.value
    assert isinstance(value, (int, float))
    return value


def _declared(section: Section, name: str) -> Parameter:
    return next(parameter for parameter in section.parameters if parameter.name == name)


def _robots_differ(draft: SwarmDraft) -> Iterator[Problem]:
    names: dict[str, Setting] = {}
    spaces: dict[str, Setting] = {}
    for robot in draft.robots:
        name, space = robot.name, robot.namespace
        if text(name) in names:
            first = names[text(name)].line
            message = f'{name.path}: there is a robot "{text(name)}" in line {first} already'
            yield Problem(name.line, message)
        elif text(space) in spaces:
            first = spaces[text(space)].line
            message = f'namespace "{text(space)}" is that of the robot in line {first} already'
            yield Problem(space.line, f'{space.path}: {message}')
        names.setdefault(text(name), name)
        spaces.setdefault(text(space), space)


def _robots_are_alike(draft: SwarmDraft) -> Iterator[Problem]:
    for parameter in CONSENSUS.parameters:
        # A robot that counts votes differently would wait for the others forever.
        if not (parameter.alike or parameter.name.startswith('agreed_')):
            continue
        given = [robot.consensus.get(parameter.name) for robot in draft.robots]
        values = [parameter.default if s is None else s.value for s in given]
        if all(value == values[0] for value in values):
            continue
        for setting in given:
            # Report only per-robot overrides, not the common setting.
            if setting is not None and setting.path.startswith('robots['):
                message = 'must be the same for all robots; write it once, under `consensus`'
                yield Problem(setting.line, f'{setting.path}: {message}')


def _nodes_differ(draft: SwarmDraft) -> Iterator[Problem]:
    for robot in draft.robots:
        taken: dict[str, str] = {CONSENSUS_NODE: 'the consensus node of the robot'}
        for _, node in _models(robot):
            name = text(node.name)
            if name in taken:
                message = f'{node.name.path}: "{name}" is the name of {taken[name]} already'
                yield Problem(node.name.line, f'{message}; give each node a `name` of its own')
            taken.setdefault(name, f'the node in line {node.line}')


def _shared_models_agree(draft: SwarmDraft) -> Iterator[Problem]:
    """Check that each exchange name refers to only one model file per robot."""
    for robot in draft.robots:
        files: dict[str, Setting] = {}
        for node in robot.inference:
            exchange, model = node.settings.get('exchange'), node.settings.get('model')
            if exchange is None or model is None or not text(exchange):
                continue
            first = files.setdefault(text(exchange), model)
            if text(first) != text(model):
                yield Problem(
                    model.line,
                    f'{model.path} is "{text(model)}", but `exchange: {text(exchange)}` shares '
                    f'"{text(first)}" in line {first.line}; give each model a name of its own',
                )


def _required_are_there(draft: SwarmDraft) -> Iterator[Problem]:
    for robot in draft.robots:
        for section, node in _models(robot):
            for parameter in section.writable():
                path = f'{node.path}.{parameter.name}'
                if parameter.required and parameter.name not in node.settings:
                    if path not in draft.unread:
                        yield Problem(node.line, f'{path}: missing. {parameter.description}')


def _classifiers_have_subjects(draft: SwarmDraft) -> Iterator[Problem]:
    for node in (node for robot in draft.robots for node in robot.inference):
        path = f'{node.path}.subject'
        if node.detects:
            setting = node.settings.get('subject')
            if setting is not None and text(setting):
                message = 'has no effect with `task: detection`; leave it out'
                yield Problem(setting.line, f'{setting.path} {message}')
        elif 'subject' not in node.settings and path not in draft.unread:
            message = 'missing. The subject on which the model gives evidence.'
            yield Problem(node.line, f'{path}: {message}')


def _ordered(
    settings: Settings, section: Section, low: str, high: str, why: str
) -> Iterator[Problem]:
    """Check that `low` is less than `high`."""
    small, large = _number(settings, section, low), _number(settings, section, high)
    if small < large:
        return
    setting = settings.get(low) or settings.get(high)
    if setting is None:  # the defaults are consistent, which a test verifies
        return
    unit = _declared(section, low).unit
    place = setting.path.removesuffix(low).removesuffix(high)
    message = (
        f'{place}{low} is {format_number(small)} {unit}, '
        f'{high} is {format_number(large)} {unit}; {why}'
    )
    lines = [found.line for name in (low, high) if (found := settings.get(name)) is not None]
    yield Problem(max(lines), message)


def _timers_fit(draft: SwarmDraft) -> Iterator[Problem]:
    for robot in draft.robots:
        yield from _ordered(
            robot.consensus,
            CONSENSUS,
            'presence_period',
            'peer_timeout',
            'signs of life must come more often than robots count as gone',
        )


def _labels_will_do(draft: SwarmDraft) -> Iterator[Problem]:
    for subject in draft.subjects:
        path = f'{subject.name.path}.labels'
        setting = subject.settings.get('labels')
        labels = () if setting is None else texts(setting)
        line = subject.name.line if setting is None else setting.line
        if path in draft.unread:
            continue
        if not labels:
            level = subject.settings.get('level')
            if level is not None and level.value == 'fused':
                message = 'missing; a `fused` subject is decided from beliefs over labels'
                yield Problem(line, f'{path}: {message}')
            continue
        if len(labels) == 1:
            yield Problem(line, f'{path}: one label leaves nothing to decide; name two or more')
        seen: set[str] = set()
        for number, label in enumerate(labels):
            if label in seen:
                message = f'duplicate label "{label}"; rename it, or use `labels_file`'
                yield Problem(line, f'{path}[{number}]: {message}')
            elif not label.strip():
                yield Problem(line, f'{path}[{number}]: an empty label')
            elif len(label) > LABEL_LENGTH_MAX:
                message = f'label of {len(label)} characters; at most {LABEL_LENGTH_MAX}'
                yield Problem(line, f'{path}[{number}]: {message}')
            seen.add(label)


def _quorum_can_be_met(draft: SwarmDraft) -> Iterator[Problem]:
    for subject in draft.subjects:
        setting = subject.settings.get('quorum')
        if setting is None or not draft.robots or 'robots' in draft.unread:
            continue
        try:
            quorum_of(text(setting), len(draft.robots))
        except ValueError as error:
            message = str(error).removeprefix('quorum ')
            hint = did_you_mean(text(setting), ('majority', 'all'))
            yield Problem(setting.line, f'{setting.path} {message}{hint}')


def _deadlines_leave_time(draft: SwarmDraft) -> Iterator[Problem]:
    for subject in draft.subjects:
        yield from _ordered(
            subject.settings,
            SUBJECT,
            'settle',
            'deadline',
            'the deadline must leave time to settle',
        )


def _models(robot: RobotDraft) -> Iterator[tuple[Section, InferenceDraft]]:
    """Yield a robot's nodes that provide evidence, each with its section."""
    for section, nodes in ((INFERENCE, robot.inference), (JUDGE, robot.judges)):
        for node in nodes:
            yield section, node


def _beliefs_have_subjects(draft: SwarmDraft) -> Iterator[Problem]:
    known = {text(subject.name): subject for subject in draft.subjects}
    for node in (node for robot in draft.robots for _, node in _models(robot)):
        setting = node.settings.get('subject')
        if setting is None or node.detects:
            continue
        name = text(setting)
        subject = known.get(serving(known, name))
        if subject is None:
            hint = did_you_mean(name, known) or f'; there are {listed(known) or "none"}'
            message = f'{setting.path} is "{name}", which is not under `subjects`{hint}'
            yield Problem(setting.line, message)
            continue
        given = subject.settings.get('labels')
        labels = () if given is None else texts(given)
        if f'{subject.name.path}.labels' in draft.unread:
            continue
        if not labels:
            message = f'missing; {node.path} gives beliefs about it, over labels in this order'
            yield Problem(subject.name.line, f'{subject.name.path}.labels: {message}')
            continue
        own = node.settings.get('labels')
        if own is None:
            continue
        known_labels = frozenset(labels)
        strangers = [label for label in texts(own) if label not in known_labels]
        for label in strangers[:STRANGERS_SHOWN_MAX]:
            hint = did_you_mean(label, labels) or f'; there are {listed(labels)}'
            message = f'{subject.name.path} has no label "{label}"{hint}'
            yield Problem(own.line, f'{own.path}: {message}')
        if not strangers and tuple(distinct(texts(own))) not in ((), labels):
            # Evidence can be fused only if the labels and their order are identical.
            message = f'must be {subject.name.path}.labels in their order; leave it out'
            yield Problem(own.line, f'{own.path} {message}')


def _network_agrees(draft: SwarmDraft) -> Iterator[Problem]:
    discovery = draft.network.get('discovery')
    interface = draft.network.get('interface')
    peers = draft.network.get('static_peers')
    if peers is not None and peers.value and 'network.discovery' not in draft.unread:
        reason = _peers_unreached(draft)
        if reason:
            yield Problem(peers.line, f'{peers.path} {reason}')
    if peers is not None:
        for peer in texts(peers):
            if not peer or any(mark in peer for mark in '; \t'):
                message = f'"{peer}" is no address; write a host name or an IP address'
                yield Problem(peers.line, f'{peers.path}: {message}')
    if interface is not None and interface.value:
        reach = 'localhost' if discovery is None else discovery.value
        if reach == 'localhost' and 'network.discovery' not in draft.unread:
            message = 'has no effect with `discovery: localhost`; use `discovery: subnet`'
            yield Problem(interface.line, f'{interface.path} {message}')


def _peers_unreached(draft: SwarmDraft) -> str:
    """Return why the `static_peers` are unreachable and how to fix it, or ''."""
    discovery, transport, middleware = (
        None if setting is None else setting.value
        for setting in map(draft.network.get, ('discovery', 'transport', 'middleware'))
    )
    if discovery in ('off', 'system_default'):
        return f'are ignored by ROS with `discovery: {discovery}`; use `localhost` or `subnet`'
    # With these settings, a Fast DDS profile restricts the swarm to loopback.
    pinned = discovery in (None, 'localhost') and transport == 'udp'
    if pinned and middleware != 'rmw_cyclonedds_cpp':
        return (
            'are out of reach with `discovery: localhost` and `transport: udp`; use '
            '`discovery: subnet`, or leave out `transport`'
        )
    return ''


_CHECKS: tuple[Callable[[SwarmDraft], Iterator[Problem]], ...] = (
    _robots_differ,
    _robots_are_alike,
    _nodes_differ,
    _shared_models_agree,
    _classifiers_have_subjects,
    _required_are_there,
    _timers_fit,
    _labels_will_do,
    _quorum_can_be_met,
    _deadlines_leave_time,
    _beliefs_have_subjects,
    _network_agrees,
    *AGENT_CHECKS,
    *AGREED_CHECKS,
    *FUSED_CHECKS,
    *GATE_CHECKS,
    *JUDGE_CHECKS,
    *MEMORY_CHECKS,
    *WORKER_CHECKS,
)
