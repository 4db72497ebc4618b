"""Consistency checks of the swarm.yaml settings for the level `agreed`."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.decide.policy.tolerance import swarm_size_problem, tolerance
from swarm_consensus.core.decide.values.rule_names import (
    AGREED_RULES,
    FUSION_RULES,
    POOLS,
    is_entry_point,
    rule_problem,
)
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.settings.draft import EntryDraft, SwarmDraft, text, texts
from swarm_consensus.core.settings.problems import Problem, did_you_mean
from swarm_consensus.core.settings.schema import YamlSchema
from swarm_consensus.core.settings.swarm import Swarm

# The largest swarm in which a decision takes under a second on one access point (docs/agreed.md).
ROBOTS_MEANT_MAX = 20


def _level(draft: SwarmDraft, subject: EntryDraft) -> Level | None:
    """Return the level of a subject, or None if the setting is invalid."""
    setting = subject.settings.get('level')
    if setting is None:
        unread = f'{subject.path}.level' in draft.unread
        return None if unread else Level.COMMITTED
    return Level[text(setting).upper()]


def _rules_belong_to_levels(draft: SwarmDraft) -> Iterator[Problem]:
    for subject in draft.subjects:
        setting = subject.settings.get('fusion')
        level = _level(draft, subject)
        if setting is None or level is None:
            continue
        problem = rule_problem(text(setting), level)
        if problem:
            known = AGREED_RULES if level is Level.AGREED else FUSION_RULES
            near = not is_entry_point(text(setting)) and text(setting) not in AGREED_RULES
            hint = did_you_mean(text(setting), known) if near else ''
            yield Problem(setting.line, f'{setting.path} {problem}{hint}')
        elif (
            level is Level.AGREED and text(setting) in POOLS and not _takes_evidence(draft, subject)
        ):
            message = (
                f"is '{text(setting)}', which pools beliefs over `labels`, and there are none; "
                'name the labels, or leave it out, and proposals are counted'
            )
            yield Problem(setting.line, f'{setting.path} {message}')


def _takes_evidence(draft: SwarmDraft, subject: EntryDraft) -> bool:
    return any(
        texts(subject.settings.get(key)) or f'{subject.path}.{key}' in draft.unread
        for key in ('labels', 'numbers')
    )


def _support_has_an_effect(draft: SwarmDraft) -> Iterator[Problem]:
    for subject in draft.subjects:
        setting = subject.settings.get('support')
        level = _level(draft, subject)
        if setting is None or not setting.value or level is None:
            continue
        if level is not Level.AGREED:
            message = f'has no effect with `level: {level.name.lower()}`; leave it out'
            yield Problem(setting.line, f'{setting.path} {message}')


def _faults_are_tolerated(draft: SwarmDraft) -> Iterator[Problem]:
    if not draft.robots or 'robots' in draft.unread:
        return
    keys = draft.sections['keys'].get('folder')
    has_keys = keys is not None and bool(keys.value)
    agreed = any(_level(draft, subject) is Level.AGREED for subject in draft.subjects)
    for robot in draft.robots:
        kind, most = (robot.consensus.get(f'agreed_faults{end}') for end in ('', '_max'))
        setting = most if most is not None and most.value != -1 else kind
        if setting is None and has_keys and agreed:
            # Keys implicitly select the byzantine assumption, so report errors there.
            setting = keys
        if setting is None or swarm_size_problem(len(draft.robots)):
            continue
        faults_max = -1 if most is None else most.value
        assert isinstance(faults_max, int)
        try:
            assumption = 'auto' if kind is None else text(kind)
            tolerance(assumption, faults_max, len(draft.robots), has_keys=has_keys)
        except ValueError as error:
            place = 'consensus' if setting is keys else setting.path.rpartition('.')[0]
            yield Problem(setting.line, f'{place}.{error}')


def _swarm_is_not_too_large(draft: SwarmDraft) -> Iterator[Problem]:
    for subject in draft.subjects:
        setting = subject.settings.get('level')
        if setting is not None and text(setting) == 'agreed':
            if problem := swarm_size_problem(len(draft.robots)):
                yield Problem(setting.line, f'{setting.path}: {problem}')


def _warnings(swarm: Swarm) -> Iterator[str]:
    yield from _numbers_that_a_liar_controls(swarm)
    yield from _subjects_of_too_many_robots(swarm)


def _numbers_that_a_liar_controls(swarm: Swarm) -> Iterator[str]:
    assumption = swarm.robots[0].consensus.get('agreed_faults', 'auto')
    if assumption != 'byzantine' and not (assumption == 'auto' and swarm.keys_folder):
        return
    for name, values in swarm.subjects.items():
        is_mean = bool(values.get('numbers')) and values.get('fusion', 'median') != 'median'
        if is_mean and values.get('level') == 'agreed':
            yield (
                f'subjects.{name}.fusion: one robot that lies can move a mean of `numbers` '
                'anywhere; write `fusion: median`'
            )


def _subjects_of_too_many_robots(swarm: Swarm) -> Iterator[str]:
    if len(swarm.robots) <= ROBOTS_MEANT_MAX:
        return
    for name, values in swarm.subjects.items():
        if values.get('level') == 'agreed':
            yield (
                f'subjects.{name}.level: `agreed` is meant for up to {ROBOTS_MEANT_MAX} robots; '
                f'among {len(swarm.robots)}, one decision takes seconds on Wi-Fi. '
                'Use `committed` unless robots may lie'
            )


SCHEMA = YamlSchema(
    checks=(
        _rules_belong_to_levels,
        _support_has_an_effect,
        _faults_are_tolerated,
        _swarm_is_not_too_large,
    ),
    warnings=_warnings,
)
