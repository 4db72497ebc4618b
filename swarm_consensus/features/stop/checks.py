"""The section `velocity_gate` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator
import re

from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.settings.draft import (
    ReadingState,
    RobotDraft,
    Setting,
    Settings,
    SwarmDraft,
)
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.schema import ParameterTable, RobotSection, YamlSchema
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.stop.manifest import VELOCITY_GATE
from swarm_consensus.features.stop.rule_checks import (
    RULES,
    TOPICS_NODE,
    gate_parameters,
    limits_speed,
    rule_summary,
    rules_can_act,
)
from swarm_consensus.features.stop.settings import GATE_ENABLED, VELOCITY_GATE_PARAMETERS

# The type of a mission's action with which Nav2 moves the robot.
_NAV2_ACTION = re.compile(r':nav2_msgs/action/(?!Compute|Smooth|Wait)')

GATE = RobotSection(
    'velocity_gate',
    'The gate that holds each robot while a stop is active.',
    (GATE_ENABLED, *VELOCITY_GATE_PARAMETERS),
    executable=VELOCITY_GATE,
    switch=(GATE_ENABLED.name, True),
    attribute='gate',
    rank=40,
    owned={'right_of_way': 'site.right_of_way', 'rules': RULES.key},
    defaults=gate_parameters,
    derived=lambda swarm: {'right_of_way': True} if swarm.site.get('right_of_way') else {},
)


def _with_default_gates(draft: SwarmDraft, state: ReadingState) -> SwarmDraft:
    """Enable the gate of each robot that the package drives or limits, unless it is disabled."""

    def completed(robot: RobotDraft) -> RobotDraft:
        if not _is_driven(draft, robot):
            return robot
        enabled = Setting(True, robot.name.line, f'{GATE.key}.{GATE_ENABLED.name}')
        gate = {GATE_ENABLED.name: enabled, **robot.sections[GATE.key]}
        return replace(robot, sections={**robot.sections, GATE.key: gate})

    robots = tuple(map(completed, draft.robots))
    return replace(draft, robots=robots, common=completed(draft.common))


def _is_driven(draft: SwarmDraft, robot: RobotDraft) -> bool:
    if _value(robot.consensus, 'stationary'):
        return False
    has_worker = _value(robot.sections['worker'], 'type') == 'nav2'
    calls_nav2 = _NAV2_ACTION.search(str(_value(robot.consensus, 'activities')))
    has_right_of_way = _value(draft.sections['site'], 'right_of_way')
    return bool(has_worker or calls_nav2 or has_right_of_way or limits_speed(draft))


def _value(settings: Settings, key: str) -> Value | None:
    return settings[key].value if key in settings else None


def _a_gate_is_enabled(draft: SwarmDraft) -> Iterator[Problem]:
    gates = [robot.sections[GATE.key] for robot in draft.robots]
    if any(gates) and not any(GATE_ENABLED.name in gate for gate in gates):
        first = min((each for gate in gates for each in gate.values()), key=lambda each: each.line)
        place = first.path.rpartition('.')[0]
        yield Problem(first.line, f'{place} has no effect without `enabled: true`')


def _stationary_members_cannot_drive(draft: SwarmDraft) -> Iterator[Problem]:
    common = draft.common.consensus.get('stationary')
    if common and common.value:
        # Guests and robots that are added later would inherit it.
        yield Problem(common.line, f'{common.path} must be set for each member, under `robots`')
        return
    for robot in draft.robots:
        stationary = robot.consensus.get('stationary')
        if stationary and stationary.value and (fixes := ', '.join(_driving_fixes(draft, robot))):
            yield Problem(
                stationary.line,
                f'{robot.name.value} is stationary, but has nodes for driving; remove '
                f'`stationary` if it can move, or else set {fixes}',
            )


def _driving_fixes(draft: SwarmDraft, robot: RobotDraft) -> Iterator[str]:
    """Yield the setting that disables each of a robot's nodes for driving."""
    gate = robot.sections[GATE.key].get(GATE_ENABLED.name)
    if gate and gate.value:
        yield '`velocity_gate: {enabled: false}`'
    worker = robot.sections['worker'].get('type')
    if worker and worker.value != 'none':
        yield '`worker: none`'
    right_of_way = draft.sections['site'].get('right_of_way')
    driver = robot.sections['route_driver'].get('enabled')
    if right_of_way and right_of_way.value and (driver is None or driver.value):
        yield '`route_driver: {enabled: false}`'


def _summary(swarm: Swarm) -> Iterator[str]:
    yield from rule_summary(swarm)
    mobile = [robot for robot in swarm.robots if not robot.consensus.get('stationary')]
    ungated = ', '.join(robot.name for robot in mobile if robot.gate is None)
    if ungated and swarm.site.get('right_of_way'):
        yield (
            f'warning: without a gate, nothing stops {ungated} from leaving the held floor; '
            'remove `velocity_gate: {enabled: false}`'
        )


_TABLE = ParameterTable(
    '`velocity_gate` (section `velocity_gate`)',
    GATE,
    '`enabled` is a key of `swarm.yaml` alone.',
    rank=80,
)
_RULE_TABLES = (
    ParameterTable('Rules (section `rules`)', RULES, 'See [acting.md](acting.md).', rank=81),
    ParameterTable('`rule_topics` (section `rule_topics`)', TOPICS_NODE, rank=82),
)
SCHEMA = YamlSchema(
    sections=(GATE, RULES, TOPICS_NODE),
    tables=(_TABLE, *_RULE_TABLES),
    complete=_with_default_gates,
    checks=(_a_gate_is_enabled, _stationary_members_cannot_drive, rules_can_act),
    summary=_summary,
)
