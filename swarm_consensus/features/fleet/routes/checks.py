"""The section `route_driver` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.settings.schema import ParameterTable, RobotSection, YamlSchema
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values
from swarm_consensus.features.fleet.routes.driver_node.settings import (
    ROUTE_DRIVER_PARAMETERS,
    SHARED,
)
from swarm_consensus.features.fleet.routes.manifest import ROUTE_DRIVER
from swarm_consensus.features.fleet.site.checks import FROM_SITE, site_parameters

_ENABLED = Parameter('enabled', True, 'False for a robot that drives its routes without Nav2.')


def _defaults(swarm: Swarm, robot: Robot) -> Values | None:
    if not swarm.site.get('right_of_way'):
        return None
    shared = {name: value for name, value in (robot.worker or {}).items() if name in SHARED}
    return shared | {'has_worker': robot.worker is not None}


def _warnings(swarm: Swarm) -> Iterator[str]:
    activities = (robot.consensus.get('activities') for robot in (*swarm.robots, *swarm.guests))
    calls_nav2 = any(':navigate_to_pose:' in str(each) for each in activities)
    if swarm.site.get('right_of_way') and calls_nav2:
        yield 'an activity calls navigate_to_pose, which ignores routes; call navigate_on_route'


_SECTION = RobotSection(
    ROUTE_DRIVER,
    'The node that drives each robot with Nav2 if `site.right_of_way` is set.',
    (_ENABLED, *ROUTE_DRIVER_PARAMETERS),
    {'robot': 'robots', 'has_worker': 'worker', **FROM_SITE},
    ROUTE_DRIVER,
    switch=(_ENABLED.name, True),
    derived=site_parameters,
    defaults=_defaults,
    rank=31,
)
_TABLE = ParameterTable(
    '`route_driver` (section `route_driver`)',
    _SECTION,
    '`enabled` is a key of `swarm.yaml` alone. Keys that `worker` also has default to its values.',
    rank=71,
)
SCHEMA = YamlSchema(sections=(_SECTION,), tables=(_TABLE,), warnings=_warnings)
