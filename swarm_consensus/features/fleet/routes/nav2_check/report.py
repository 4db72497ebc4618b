"""Applies the rules to the parameters that were read, and says which ones were not."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
import json
import math

import msgspec

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.features.fleet.routes.finding_kinds import NAV2_ASSUMPTION, NAV2_SLOW
from swarm_consensus.features.fleet.routes.nav2_check.plugins import PLUGIN_NAMES, PluginSelection
from swarm_consensus.features.fleet.routes.nav2_check.rules import RULES, Nav2Rule
from swarm_consensus.features.fleet.routes.nav2_check.sections import (
    AMCL,
    ANY_PLUGIN,
    CONTROLLER_SERVER,
    FIRST,
    LOCAL_COSTMAP,
    VELOCITY_SMOOTHER,
    DrivingSettings,
    Nav2Part,
    Nav2Section,
    Nav2Setup,
    NodeValues,
    UnreadParameterError,
)
from swarm_consensus.features.fleet.site.shape import RobotShape

# The subject of route_driver's diagnostic status, and the keys of the values that only the doctor
# reads: the findings that cost speed as JSON, and what was not examined, one line each.
SUBJECT = 'nav2'
ADVICE = 'advice'
UNEXAMINED = 'unexamined'

# `route_driver.speed` is an average, so the top speed may differ from it by this factor.
SPEED_FACTOR = 1.25
# A costmap's robot is usually padded: 0.22 m for a robot of 0.2 m.
PADDING_M = 0.05

_PART_OF_NODE = {
    AMCL: Nav2Part.AMCL,
    CONTROLLER_SERVER: Nav2Part.SERVER,
    LOCAL_COSTMAP: Nav2Part.COSTMAP,
    VELOCITY_SMOOTHER: Nav2Part.SMOOTHER,
}
# Lyrical has renamed the top speed of Regulated Pure Pursuit.
_OLD_SPEED = 'desired_linear_vel'
_NEW_SPEED = 'max_linear_vel'
# The ends of the names of all parameters that are read.
_ENDINGS = tuple(
    '.' + name.removeprefix(ANY_PLUGIN).removesuffix(FIRST)
    for name in (
        *(name for rule in RULES for name in rule.names),
        *PLUGIN_NAMES,
        *('time_steps', 'model_dt', 'vx_max', _OLD_SPEED, _NEW_SPEED, 'max_velocity'),
        *('use_velocity_scaled_lookahead_dist', 'required_movement_radius'),
        *('robot_radius', 'footprint'),
    )
)


@dataclass(frozen=True, slots=True)
class Nav2Report:
    """
    The result of the check.

    :param problems: the findings that break an assumption, or keep the robot from driving.
    :param advice: the findings that only cost speed.
    :param unexamined: what could not be checked, each as `<what>: <why>`.
    """

    problems: tuple[Finding, ...]
    advice: tuple[Finding, ...]
    unexamined: tuple[str, ...]


def needed_names(declared: Collection[str]) -> list[str]:
    """Return those of a node's parameters that the check reads."""
    # If the new name is in use, Lyrical declares the old one without a value. A request for such
    # a parameter fails as a whole.
    unset = {name.replace(_NEW_SPEED, _OLD_SPEED) for name in declared if _NEW_SPEED in name}
    return [name for name in declared if f'.{name}'.endswith(_ENDINGS) and name not in unset]


def check_nav2(readings: Mapping[str, NodeValues | str], driver: DrivingSettings) -> Nav2Report:
    """
    Check one robot's Nav2.

    :param readings: for each of `NODES`, its values, or the reason why they are unknown.
    """
    parts = {
        _PART_OF_NODE[node]: Nav2Section(node, values)
        for node, values in readings.items()
        if not isinstance(values, str)
    }
    findings: list[Finding] = []
    unexamined = list(_unread_nodes(readings))
    if Nav2Part.SERVER in parts:
        try:
            selection = PluginSelection(parts[Nav2Part.SERVER], driver)
        except UnreadParameterError as error:
            unexamined.append(f'the plugins in {CONTROLLER_SERVER}: cannot read {error}')
        else:
            parts.update(selection.parts)
            findings += selection.findings

    setup = Nav2Setup(driver, parts)
    checks: list[Callable[[Nav2Setup], Finding | None]] = [_speed_finding, _size_finding]
    checks += [partial(_rule_finding, rule) for rule in RULES if rule.part in parts]
    for check in checks:
        try:
            if finding := check(setup):
                findings.append(finding)
        except UnreadParameterError as error:
            unexamined.append(str(error))
    return Nav2Report(
        problems=tuple(each for each in findings if each.code != NAV2_SLOW.code),
        advice=tuple(each for each in findings if each.code == NAV2_SLOW.code),
        unexamined=tuple(dict.fromkeys(unexamined)),
    )


def _unread_nodes(readings: Mapping[str, NodeValues | str]) -> Iterator[str]:
    nodes_by_reason: dict[str, list[str]] = defaultdict(list)
    for node, reading in readings.items():
        if isinstance(reading, str):
            nodes_by_reason[reading].append(node)
    for reason, nodes in nodes_by_reason.items():
        yield f'the parameters of {", ".join(nodes)}: {reason}'


def _rule_finding(rule: Nav2Rule, setup: Nav2Setup) -> Finding | None:
    section = setup.parts[rule.part]
    limit = rule.limit(setup) if callable(rule.limit) else rule.limit
    if limit is None:
        return None
    mismatches = {
        section.prefix + name: mismatch
        for pattern in rule.names
        for name in section.matching(pattern)
        if section.has(name) or not rule.optional
        if (mismatch := limit.mismatch(section, name))
    }
    if not mismatches:
        return None
    # JSON is valid YAML, and keeps the decimal point that Nav2 requires of a float.
    found = ', '.join(f'{name} = {json.dumps(x.found)}' for name, x in mismatches.items())
    advised = json.dumps(next(iter(mismatches.values())).advised)
    text = f'{section.node} has {found}, so {rule.result}'
    return rule.kind.finding(text, f'set {", ".join(mismatches)} to {advised}')


def _speed_limits(setup: Nav2Setup) -> Iterator[tuple[Nav2Section, str]]:
    """Yield the parameters that limit the forward speed; none if the controller is unknown."""
    if mppi := setup.parts.get(Nav2Part.MPPI):
        yield mppi, 'vx_max'
    elif pursuit := setup.parts.get(Nav2Part.PURE_PURSUIT):
        yield pursuit, _NEW_SPEED if pursuit.has(_NEW_SPEED) else _OLD_SPEED
    else:
        return
    if smoother := setup.parts.get(Nav2Part.SMOOTHER):
        yield smoother, 'max_velocity[0]'


def _speed_finding(setup: Nav2Setup) -> Finding | None:
    """Compare the lowest limit of the speed with `route_driver.speed`."""
    limits = list(_speed_limits(setup))
    if not limits:
        return None
    section, name = min(limits, key=lambda limit: Nav2Section.number(*limit))
    top_mps = section.number(name)
    speed_mps = setup.driver.speed_mps
    if speed_mps / SPEED_FACTOR <= top_mps <= speed_mps * SPEED_FACTOR:
        return None
    text = (
        f'{section.node} has {section.prefix}{name} = {top_mps}, but route_driver.speed = '
        f'{speed_mps}, so routes are planned with wrong times'
    )
    return NAV2_SLOW.finding(text, f'set route_driver.speed in swarm.yaml to {top_mps}')


def _size_finding(setup: Nav2Setup) -> Finding | None:
    """Compare the robot in the costmap with its size in swarm.yaml."""
    costmap = setup.parts.get(Nav2Part.COSTMAP)
    if costmap is None:
        return None
    shape = _costmap_shape(costmap)
    own = setup.driver.shape
    if own.corners:
        excess_m = max(shape.radius_m - own.radius_m, shape.half_width_m - own.half_width_m)
        if shape.corners and round(excess_m, 2) <= PADDING_M:
            return None
        text = (
            f'{costmap.node} has a robot with {shape}, which differs from site.footprint, so the '
            'controller does not check the outline for which the routes are made'
        )
        return NAV2_ASSUMPTION.finding(
            text, "give Nav2's costmaps and swarm.yaml the same footprint"
        )
    radius_m = round(shape.radius_m, 2)
    if radius_m <= round(own.radius_m + PADDING_M, 2):
        return None
    text = (
        f'{costmap.node} has a robot with radius = {radius_m}, but site.robot_radius = '
        f'{own.radius_m}, so the robot is wider than the floor that it holds'
    )
    return NAV2_ASSUMPTION.finding(text, f'set site.robot_radius in swarm.yaml to {radius_m}')


def _costmap_shape(costmap: Nav2Section) -> RobotShape:
    """Return the robot of a costmap. A footprint overrides `robot_radius`."""
    try:
        corners = msgspec.json.decode(
            costmap.get('footprint', str) or '[]', type=tuple[tuple[float, float], ...]
        )
    except msgspec.DecodeError:
        raise costmap.invalid('footprint') from None
    if not corners:
        return RobotShape(costmap.number('robot_radius'))
    return RobotShape(max(math.hypot(x, y) for x, y in corners), corners)
