"""Consistency checks of the worker settings in swarm.yaml."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from swarm_consensus.core.settings.draft import SwarmDraft, text
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.features.tasks.manifest import NAV_WORKER


def _settings_have_a_worker(draft: SwarmDraft) -> Iterator[Problem]:
    said = set()
    for robot in draft.robots:
        if 'type' in robot.worker or not robot.worker:
            continue
        first = min(robot.worker.values(), key=lambda setting: setting.line)
        place = first.path.rpartition('.')[0]
        if place not in said and f'{place}.type' not in draft.unread:
            said.add(place)
            yield Problem(first.line, f'{place} has no effect without `type: nav2`')


def _the_name_is_free(draft: SwarmDraft) -> Iterator[Problem]:
    for robot in draft.robots:
        for node in (*robot.inference, *robot.judges):
            if robot.worker and text(node.name) == NAV_WORKER:
                message = f'"{NAV_WORKER}" is the name of the worker of the robot'
                yield Problem(node.name.line, f'{node.name.path}: {message}')


WORKER_CHECKS: tuple[Callable[[SwarmDraft], Iterator[Problem]], ...] = (
    _settings_have_a_worker,
    _the_name_is_free,
)
