"""The section `rules` of swarm.yaml, and the node parameters that follow from it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from swarm_consensus.core.base.graph.name_rules import NameKind, name_problem
from swarm_consensus.core.decide.policy.settings import serving
from swarm_consensus.core.settings.draft import EntryDraft, SwarmDraft, plain_values, text, texts
from swarm_consensus.core.settings.problems import Problem, did_you_mean, listed
from swarm_consensus.core.settings.schema import NamedSection, RobotSection
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values
from swarm_consensus.features.stop.manifest import RULE_TOPICS, VELOCITY_GATE
from swarm_consensus.features.stop.protocol.rule import AnswerRule
from swarm_consensus.features.stop.settings import (
    GATE_ENABLED,
    RULE_TOPICS_PARAMETERS,
    RuleSettings,
    encode_rules,
)

# A stock Nav2 gives up a goal if the robot moves less than 0.5 m in 10 s.
SPEED_MIN_MPS = 0.1

RULES = NamedSection(
    'rules',
    'Slow or hold the robots unless a subject has a given answer.',
    RuleSettings.parameters(),
    example='sign',
    placeholder='subject',
    names=NameKind.SUBJECT,
    rank=61,
)


def gate_parameters(swarm: Swarm, robot: Robot) -> Values:
    """Return the parameters that the rules give a robot's gate."""
    rules = [_rule(swarm, name) for name, given in swarm.rules.items() if 'speed' in given]
    if not rules:
        return {}
    worker = robot.worker or {}
    frames = {key: worker[key] for key in ('map_frame', 'base_frame') if key in worker}
    return {**frames, 'rules': encode_rules(rules)}


def _topic_parameters(swarm: Swarm, robot: Robot) -> Values | None:
    rules = [_rule(swarm, name) for name, given in swarm.rules.items() if 'topic' in given]
    return {'rules': encode_rules(rules)} if rules else None


TOPICS_NODE = RobotSection(
    RULE_TOPICS,
    'The node that publishes the `topic` of each rule. It runs only if a rule has one.',
    RULE_TOPICS_PARAMETERS,
    executable=RULE_TOPICS,
    rank=62,
    owned={'rules': RULES.key},
    defaults=_topic_parameters,
)


def _rule(swarm: Swarm, name: str) -> AnswerRule:
    given = swarm.rules[name]
    subject: Mapping[str, Any] = swarm.subjects[serving(swarm.subjects, name)]
    speed_mps = given.get('speed', 0.0)
    return AnswerRule(
        subject=name,
        unless=given['unless'],
        speed_mps=speed_mps,
        unanswered_mps=given.get('unanswered', speed_mps),
        zone=tuple(subject.get('zone', ())),
        within_m=given.get('within'),
        topic=given.get('topic', ''),
    )


def limits_speed(draft: SwarmDraft) -> bool:
    """Return whether a rule needs the gates."""
    return any('speed' in rule.settings for rule in draft.named[RULES.key])


def rules_can_act(draft: SwarmDraft) -> Iterator[Problem]:
    """Check each rule against its subject, the gates and the other rules."""
    switches = (robot.sections[VELOCITY_GATE].get(GATE_ENABLED.name) for robot in draft.robots)
    has_gate = any(switch is not None and switch.value for switch in switches)
    topics: dict[str, str] = {}
    for rule in draft.named[RULES.key]:
        if any(path.startswith(f'{rule.path}.') for path in draft.unread):
            continue
        yield from _subject_problems(rule, draft)
        yield from _key_problems(rule)
        if 'speed' in rule.settings and draft.robots and not has_gate:
            yield _problem(rule, 'speed', 'cannot act: each robot is stationary or has no gate')
        if 'topic' in rule.settings:
            other = topics.setdefault(text(rule.settings['topic']), rule.path)
            if other != rule.path:
                yield _problem(rule, 'topic', f'is already the topic of {other}')


def _problem(rule: EntryDraft, key: str, message: str) -> Problem:
    return Problem(rule.settings[key].line, f'{rule.path}.{key} {message}')


def _subject_problems(rule: EntryDraft, draft: SwarmDraft) -> Iterator[Problem]:
    subjects = {text(subject.name): subject.settings for subject in draft.subjects}
    name = text(rule.name)
    subject = subjects.get(serving(subjects, name))
    if subject is None:
        hint = did_you_mean(name, subjects) or f'; the file has {listed(subjects) or "none"}'
        yield Problem(rule.line, f'{rule.path}: unknown subject{hint}')
        return
    if texts(subject.get('numbers')):
        yield Problem(rule.line, f'{rule.path}: a rule needs a subject with labels, not `numbers`')
    labels = texts(subject.get('labels'))
    if 'unless' not in rule.settings:
        yield Problem(
            rule.line, f'{rule.path}.unless: missing; give the answer that lifts the rule'
        )
    elif labels and (answer := text(rule.settings['unless'])) not in labels:
        hint = did_you_mean(answer, labels) or f'; it has {listed(labels)}'
        yield _problem(rule, 'unless', f'is "{answer}", which is no answer of {name}{hint}')
    if 'within' in rule.settings and not plain_values(subject).get('zone'):
        yield _problem(rule, 'within', 'needs a subject with a `zone`; omit it to act everywhere')


def _key_problems(rule: EntryDraft) -> Iterator[Problem]:
    given: Mapping[str, Any] = plain_values(rule.settings)
    if 'topic' in given:
        if problem := name_problem(NameKind.PATH, given['topic'], f'{rule.path}.topic'):
            yield Problem(rule.settings['topic'].line, problem)
        elif given['topic'].startswith('/'):
            yield _problem(rule, 'topic', 'must not begin with `/`: each robot publishes its own')
    if 'speed' not in given and 'topic' not in given:
        yield Problem(rule.line, f'{rule.path} needs a `speed` (0 holds the robot) or a `topic`')
    elif 'speed' not in given:
        for key in sorted(given.keys() & {'within', 'unanswered'}):
            yield _problem(rule, key, 'has no effect without `speed`')
    for key in ('speed', 'unanswered'):
        if 0.0 < given.get(key, 0.0) < SPEED_MIN_MPS:
            message = f'must be 0 or at least {SPEED_MIN_MPS} m/s; a slower robot counts as stuck'
            yield _problem(rule, key, message)


def rule_summary(swarm: Swarm) -> Iterator[str]:
    """Yield what each rule does, and which robots it cannot slow."""
    limiting = [name for name, given in swarm.rules.items() if 'speed' in given]
    for rule in (_rule(swarm, name) for name in limiting):
        where = 'everywhere' if rule.within_m is None else f'within {rule.within_m:g} m of its zone'
        yield (
            f"rule: unless {rule.subject} is '{rule.unless}', robots {_action(rule.speed_mps)} "
            f'{where}; without an answer they {_action(rule.unanswered_mps)}'
        )
    for name, given in swarm.rules.items():
        if not swarm.subjects[serving(swarm.subjects, name)].get('labels'):
            yield (
                f'warning: {name} has no `labels`, so the answer "{given["unless"]}" of its rule '
                'cannot be checked'
            )
    mobile = [robot for robot in swarm.robots if not robot.consensus.get('stationary')]
    ungated = listed(robot.name for robot in mobile if robot.gate is None)
    if limiting and ungated:
        yield f'warning: without a gate, no rule slows or holds {ungated}'


def _action(speed_mps: float) -> str:
    return f'slow to {speed_mps:g} m/s' if speed_mps else 'are held'
