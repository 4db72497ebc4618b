"""Checks of the velocity gate settings in swarm.yaml."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from swarm_consensus.core.settings.draft import SwarmDraft
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.features.stop.settings import GATE_ENABLED


def _somebody_has_a_gate(draft: SwarmDraft) -> Iterator[Problem]:
    """Report gate settings that have no effect because no gate is enabled."""
    settings = [setting for robot in draft.robots for setting in robot.gate.values()]
    if settings and not any(GATE_ENABLED.name in robot.gate for robot in draft.robots):
        first = min(settings, key=lambda setting: setting.line)
        place = first.path.rpartition('.')[0]
        yield Problem(first.line, f'{place} has no effect without `enabled: true`')


GATE_CHECKS: tuple[Callable[[SwarmDraft], Iterator[Problem]], ...] = (_somebody_has_a_gate,)
