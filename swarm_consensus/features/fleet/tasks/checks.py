"""The section `worker` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.settings.draft import SwarmDraft, text
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.schema import ParameterTable, RobotSection, YamlSchema
from swarm_consensus.features.fleet.site.checks import FROM_SITE, SITE, site_parameters
from swarm_consensus.features.fleet.tasks.manifest import NAV_WORKER
from swarm_consensus.features.fleet.tasks.worker.settings import NAV_WORKER_PARAMETERS, WORKER_TYPE

WORKER = RobotSection(
    'worker',
    "The program that executes each robot's tasks; parameters of nav_worker.",
    (WORKER_TYPE, *NAV_WORKER_PARAMETERS),
    {'robot': 'robots', **FROM_SITE},
    NAV_WORKER,
    switch=(WORKER_TYPE.name, 'nav2'),
    derived=site_parameters,
    rank=30,
)


def _settings_have_a_worker(draft: SwarmDraft) -> Iterator[Problem]:
    reported = set()
    for robot in draft.robots:
        worker = robot.sections[WORKER.key]
        if 'type' in worker or not worker:
            continue
        first = min(worker.values(), key=lambda setting: setting.line)
        place = first.path.rpartition('.')[0]
        if place not in reported and f'{place}.type' not in draft.unread:
            reported.add(place)
            yield Problem(first.line, f'{place} has no effect without `type: nav2`')


def _the_name_is_free(draft: SwarmDraft) -> Iterator[Problem]:
    for robot in draft.robots:
        for node in (node for nodes in robot.nodes.values() for node in nodes):
            if robot.sections[WORKER.key] and text(node.name) == NAV_WORKER:
                message = f'"{NAV_WORKER}" is the name of the worker of the robot'
                yield Problem(node.name.line, f'{node.name.path}: {message}')


def _sizes_have_their_own_bids(draft: SwarmDraft) -> Iterator[Problem]:
    # With another method, robots whose graphs differ allocate by straight lines.
    sizes = draft.sections[SITE.key].get('sizes')
    methods = {each for robot in draft.robots if (each := robot.consensus.get('tasks_method'))}
    for method in methods:
        if sizes and sizes.value and method.value != 'cbba':
            problem = 'but robots with sizes of their own need `cbba`'
            yield Problem(method.line, f'{method.path} is "{method.value}", {problem}')


_TABLE = ParameterTable(
    '`nav_worker` (section `worker`)', WORKER, '`type` is a key of `swarm.yaml` alone.', rank=70
)
SCHEMA = YamlSchema(
    sections=(WORKER,),
    tables=(_TABLE,),
    checks=(_settings_have_a_worker, _the_name_is_free, _sizes_have_their_own_bids),
)
