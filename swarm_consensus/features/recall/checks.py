"""Checks of the memory settings in swarm.yaml."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from swarm_consensus.core.settings.draft import SwarmDraft, text
from swarm_consensus.core.settings.problems import Problem, did_you_mean, listed


def _somebody_remembers(draft: SwarmDraft) -> Iterator[Problem]:
    """Report memory rules that have no effect because `memory` is not enabled."""
    settings = [setting for kind in draft.memories.values() for setting in kind.values()]
    if settings and not any('memory' in robot.consensus for robot in draft.robots):
        message = 'memories: have no effect without `consensus: {memory: true}`'
        yield Problem(min(setting.line for setting in settings), message)


def _friends_are_robots(draft: SwarmDraft) -> Iterator[Problem]:
    """Check the names in `shared_with`, since a typo would withhold memories from a robot."""
    known = [text(robot.name) for robot in draft.robots]
    for kind in draft.memories.values():
        friends = kind.get('shared_with')
        if friends is None or not isinstance(friends.value, list):
            continue
        for name in map(str, friends.value):
            if name not in known:
                hint = did_you_mean(name, known) or f'; there are {listed(known)}'
                yield Problem(friends.line, f'{friends.path}: there is no robot "{name}"{hint}')


MEMORY_CHECKS: tuple[Callable[[SwarmDraft], Iterator[Problem]], ...] = (
    _somebody_remembers,
    _friends_are_robots,
)
