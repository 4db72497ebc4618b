"""
Checks that the parts of a swarm.yaml fit together; each check looks at one rule.

Do not copy a rule of a node to here: its validator runs before it is started.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from pathlib import Path

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.decide.policy.gossip import gossip_problem, liars_problem
from swarm_consensus.core.decide.policy.policy import expiry_problem, kind_problem, quorum_of
from swarm_consensus.core.decide.policy.settings import SubjectSettings
from swarm_consensus.core.decide.values.estimates import quantities_of
from swarm_consensus.core.decide.values.types import Gossip, Level
from swarm_consensus.core.settings.draft import (
    EntryDraft,
    RobotDraft,
    Setting,
    Settings,
    SwarmDraft,
    text,
    texts,
    value_of,
)
from swarm_consensus.core.settings.exposure import check_exposure
from swarm_consensus.core.settings.network_mistakes import network_mistakes
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.problems import Problem, did_you_mean
from swarm_consensus.core.settings.process_parameters import HANG_TIMEOUT_S_MIN
from swarm_consensus.core.settings.schema import (
    SUBJECT,
    NodeList,
    Section,
    schemas,
    sections,
    sections_of,
)
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_paths import expanded, missing, resolve
from swarm_consensus.core.settings.value_check import format_number

# Same limit as in the nodes. ImageNet labels with their synonyms have up to 185 characters.
LABEL_LENGTH_MAX = 256


def check_draft(draft: SwarmDraft) -> list[Problem]:
    """Return all inconsistencies between the parts of a file."""
    checks = (*_CHECKS, *(check for schema in schemas() for check in schema.checks))
    return [problem for check in checks for problem in check(draft)]


def mistaken_settings(swarm: Swarm) -> list[str]:
    """Describe each setting that is wrong, but does not prevent a start."""
    mistakes = (each for schema in schemas() for each in schema.mistakes(swarm))
    return [*network_mistakes(swarm.network), *mistakes]


def doubtful_settings(swarm: Swarm) -> list[str]:
    """Describe each setting that allows a start, but is probably or certainly mistaken."""
    doubts = (each for schema in schemas() for each in schema.warnings(swarm))
    return [*mistaken_settings(swarm), *doubts]


def file_warning(swarm: Swarm, text: str) -> str:
    """Return a warning about the file as a line to print."""
    return f'{swarm.file.name}: warning: {text}'


def rule_warnings(swarm: Swarm) -> list[str]:
    """Return the `doubtful_settings` as lines to print."""
    return [file_warning(swarm, each) for each in doubtful_settings(swarm)]


def check_files(
    draft: SwarmDraft, folder: Path, robots: Collection[str] | None = None
) -> list[Problem]:
    """
    Return a problem for each referenced file that is missing.

    :param folder: the directory of swarm.yaml.
    :param robots: check only the files of these robots; None checks all.
    """
    problems = []
    folders = [draft.sections[key].get('folder') for key in ('storage', 'keys')]
    folders += map(draft.sections['network'].get, ('certificates', 'zenoh_config'))
    for robot in draft.robots:
        if robots is not None and text(robot.name) not in robots:
            continue
        folders.append(robot.consensus.get('record'))
        for section, node in _nodes(robot):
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


def _check_robots_unique(draft: SwarmDraft) -> Iterator[Problem]:
    names: dict[str, Setting] = {}
    spaces: dict[str, Setting] = {}
    for robot in draft.robots:
        name = robot.name
        space = robot.namespace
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


def _check_hang_timeouts(draft: SwarmDraft) -> Iterator[Problem]:
    given = (robot.sections['processes'].get('hang_timeout') for robot in draft.robots)
    for setting in dict.fromkeys(filter(None, given)):
        if isinstance(setting.value, float) and 0.0 < setting.value < HANG_TIMEOUT_S_MIN:
            yield Problem(
                setting.line,
                f'{setting.path} is {setting.value:g} s, which would restart healthy nodes: give '
                f'at least {HANG_TIMEOUT_S_MIN:g} s, or 0 for never',
            )


def _check_common_parameters(draft: SwarmDraft) -> Iterator[Problem]:
    """Check that all robots agree on the parameters that are declared `alike`."""
    for parameter in sections()['consensus'].parameters:
        if not parameter.alike:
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


def _check_nodes_unique(draft: SwarmDraft) -> Iterator[Problem]:
    for robot in draft.robots:
        taken: dict[str, str] = {CONSENSUS_NODE: 'the consensus node of the robot'}
        for _, node in _nodes(robot):
            name = text(node.name)
            if name in taken:
                message = f'{node.name.path}: "{name}" is the name of {taken[name]} already'
                yield Problem(node.name.line, f'{message}; give each node a `name` of its own')
            taken.setdefault(name, f'the node in line {node.line}')


def _check_required(draft: SwarmDraft) -> Iterator[Problem]:
    for robot in draft.robots:
        for section, node in _nodes(robot):
            for parameter in section.writable():
                path = f'{node.path}.{parameter.name}'
                if parameter.required and parameter.name not in node.settings:
                    if path not in draft.unread:
                        yield Problem(node.line, f'{path}: missing. {parameter.description}')


def _check_order(
    settings: Settings, section: Section, low: str, high: str, why: str
) -> Iterator[Problem]:
    """Check that `low` is less than `high`."""
    small, large = (value_of(settings, section.parameters, name) for name in (low, high))
    if small < large:
        return
    setting = settings.get(low) or settings.get(high)
    if setting is None:  # the defaults are consistent, which a test verifies
        return
    unit = next(parameter.unit for parameter in section.parameters if parameter.name == low)
    place = setting.path.removesuffix(low).removesuffix(high)
    message = (
        f'{place}{low} is {format_number(small)} {unit}, '
        f'{high} is {format_number(large)} {unit}; {why}'
    )
    lines = [found.line for name in (low, high) if (found := settings.get(name)) is not None]
    yield Problem(max(lines), message)


def _check_timers(draft: SwarmDraft) -> Iterator[Problem]:
    for robot in draft.robots:
        yield from _check_order(
            robot.consensus,
            sections()['consensus'],
            'presence_period',
            'peer_timeout',
            'heartbeats must be more frequent than the peer timeout',
        )


def _check_labels(draft: SwarmDraft) -> Iterator[Problem]:
    for subject in draft.subjects:
        path = f'{subject.path}.labels'
        setting = subject.settings.get('labels')
        labels = texts(setting)
        line = subject.name.line if setting is None else setting.line
        if path in draft.unread or _has_numbers(draft, subject):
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


def _has_numbers(draft: SwarmDraft, subject: EntryDraft) -> bool:
    return bool(texts(subject.settings.get('numbers'))) or f'{subject.path}.numbers' in draft.unread


def _check_numbers(draft: SwarmDraft) -> Iterator[Problem]:
    keys = ('numbers', 'tolerance', 'angles', 'labels', 'level', 'fusion', 'gossip')
    for subject in draft.subjects:
        if any(f'{subject.path}.{key}' in draft.unread for key in keys):
            continue
        given = SubjectSettings.from_values({key: x.value for key, x in subject.settings.items()})
        try:
            quantities_of(given.numbers, given.tolerance, given.angles)
            problem = kind_problem(
                labels=given.labels,
                has_numbers=bool(given.numbers),
                level=Level[given.level.upper()],
                fusion=given.fusion,
                gossip=Gossip(given.gossip),
            )
        except ValueError as error:
            problem = str(error)
        if not problem and given.numbers and 'confidence' in subject.settings:
            problem = 'confidence has no effect with `numbers`, which have `tolerance` instead'
        if problem:
            setting = subject.settings.get(problem.partition(' ')[0], subject.name)
            yield Problem(setting.line, f'{subject.path}.{problem}')


def _check_quorum(draft: SwarmDraft) -> Iterator[Problem]:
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


def _check_deadlines(draft: SwarmDraft) -> Iterator[Problem]:
    for subject in draft.subjects:
        yield from _check_order(
            subject.settings,
            SUBJECT,
            'settle',
            'deadline',
            'the deadline must leave time to settle',
        )


def _nodes(robot: RobotDraft) -> Iterator[tuple[Section, EntryDraft]]:
    """Yield the listed nodes of a robot, each with its section."""
    return ((each, node) for each in sections_of(NodeList) for node in robot.nodes[each.key])


def _subject_setting(draft: SwarmDraft, subject: EntryDraft, key: str) -> str | None:
    """Return a subject's setting or its default; None if the setting is invalid."""
    if key not in subject.settings and f'{subject.path}.{key}' in draft.unread:
        return None
    return str(value_of(subject.settings, SUBJECT.parameters, key))


def _check_gossip(draft: SwarmDraft) -> Iterator[Problem]:
    for subject in draft.subjects:
        setting = subject.settings.get('gossip')
        level, rule = (_subject_setting(draft, subject, key) for key in ('level', 'fusion'))
        if setting is None or level is None or rule is None:
            continue
        problem = gossip_problem(Gossip(text(setting)), Level[level.upper()], rule)
        if problem:
            yield Problem(setting.line, f'{setting.path} {problem}')


def _check_expiry(draft: SwarmDraft) -> Iterator[Problem]:
    for subject in draft.subjects:
        setting = subject.settings.get('expires_after')
        level, revise = (_subject_setting(draft, subject, key) for key in ('level', 'revise'))
        if setting is None or not setting.value or level is None or revise is None:
            continue
        if problem := expiry_problem(Level[level.upper()], revise):
            yield Problem(setting.line, f'{setting.path} {problem}')


def _check_fault_tolerance(draft: SwarmDraft) -> Iterator[Problem]:
    for subject in draft.subjects:
        liars = subject.settings.get('liars')
        gossip = subject.settings.get('gossip')
        if f'{subject.path}.gossip' in draft.unread:
            continue
        count = 0 if liars is None else liars.value
        assert isinstance(count, int)
        robust = gossip is not None and text(gossip) == Gossip.ROBUST.value
        if liars is not None and count and not robust:
            message = 'has no effect without `gossip: robust`; leave it out'
            yield Problem(liars.line, f'{liars.path} {message}')
        if gossip is not None and robust and draft.robots and 'robots' not in draft.unread:
            problem = liars_problem(Gossip.ROBUST, count, len(draft.robots))
            if problem:
                line = gossip.line if liars is None else liars.line
                yield Problem(line, f'{subject.path}.liars {problem}')


def _check_network(draft: SwarmDraft) -> Iterator[Problem]:
    network = draft.sections['network']
    discovery, interface, peers = map(network.get, ('discovery', 'interface', 'static_peers'))
    if peers is not None and peers.value and 'network.discovery' not in draft.unread:
        reason = _why_peers_unreachable(network)
        if reason:
            yield Problem(peers.line, f'{peers.path} {reason}')
    if peers is not None:
        for peer in texts(peers):
            if not peer or any(mark in peer for mark in '; \t'):
                message = f'"{peer}" is not a valid address; write a host name or an IP address'
                yield Problem(peers.line, f'{peers.path}: {message}')
    if interface is not None and interface.value:
        reach = 'localhost' if discovery is None else discovery.value
        if reach == 'localhost' and 'network.discovery' not in draft.unread:
            message = 'has no effect with `discovery: localhost`; use `discovery: subnet`'
            yield Problem(interface.line, f'{interface.path} {message}')


def _check_link(draft: SwarmDraft) -> Iterator[Problem]:
    given = draft.sections['network']
    if 'network.link' in draft.unread:
        return
    network = NetworkSettings.from_values({key: each.value for key, each in given.items()})
    wrong = {}
    if network.link == 'shared':
        message = 'has no effect with `link: shared`; use `link: private`'
        if network.link_domain_id >= 0:
            wrong['link_domain_id'] = message
        if network.graph_interface:
            wrong['graph_interface'] = message
    else:
        if network.link == 'private' and 0 <= network.link_domain_id == network.domain_id:
            wrong['link_domain_id'] = 'is the domain of the graph; choose another, or leave it out'
        if network.graph_interface and network.graph_interface == network.interface:
            wrong['graph_interface'] = (
                'is the interface of the link, so the graph would leave the robot; name an '
                'internal one, or leave it out'
            )
        if network.link == 'private' and network.discovery == 'system_default':
            wrong['discovery'] = (
                'is "system_default", but the private link does not use the configuration of ROS; '
                'use `subnet` or `static_peers`, or `link: shared` with `open: true`'
            )
    for key in ('routers', 'certificates', 'zenoh_config', 'zenoh_dscp'):
        if network.link != 'zenoh' and getattr(network, key):
            wrong[key] = 'needs `link: zenoh`'
    for key, message in wrong.items():
        yield Problem(given[key].line, f'{given[key].path} {message}')


def _why_peers_unreachable(network: Settings) -> str:
    """Return why the `static_peers` are unreachable and how to fix it, or ''."""
    discovery, transport, middleware, link = (
        None if setting is None else setting.value
        for setting in map(network.get, ('discovery', 'transport', 'middleware', 'link'))
    )
    if discovery in ('off', 'system_default'):
        return f'are ignored by ROS with `discovery: {discovery}`; use `localhost` or `subnet`'
    # Only the transports of rmw_fastrtps reach them, and these include shared memory.
    pinned = discovery in (None, 'localhost') and transport == 'udp' and link in (None, 'shared')
    if pinned and middleware != 'rmw_cyclonedds_cpp':
        return (
            'rule out `transport: udp` with `discovery: localhost`; use '
            '`discovery: subnet`, or leave out `transport`'
        )
    return ''


_CHECKS = (
    _check_robots_unique,
    _check_common_parameters,
    _check_hang_timeouts,
    _check_nodes_unique,
    _check_required,
    _check_timers,
    _check_labels,
    _check_numbers,
    _check_quorum,
    _check_deadlines,
    _check_gossip,
    _check_expiry,
    _check_fault_tolerance,
    _check_network,
    _check_link,
    check_exposure,
)
