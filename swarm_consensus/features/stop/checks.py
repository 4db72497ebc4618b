"""The section `velocity_gate` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.settings.draft import SwarmDraft
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.schema import ParameterTable, RobotSection, YamlSchema
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.stop.manifest import VELOCITY_GATE
from swarm_consensus.features.stop.settings import GATE_ENABLED, VELOCITY_GATE_PARAMETERS

GATE = RobotSection(
    'velocity_gate',
    'The gate that holds each robot while a stop is active.',
    (GATE_ENABLED, *VELOCITY_GATE_PARAMETERS),
    executable=VELOCITY_GATE,
    switch=(GATE_ENABLED.name, True),
    attribute='gate',
    rank=40,
    owned={'right_of_way': 'site.right_of_way'},
    derived=lambda swarm: {'right_of_way': True} if swarm.site.get('right_of_way') else {},
)


def _a_gate_is_enabled(draft: SwarmDraft) -> Iterator[Problem]:
    gates = [robot.sections[GATE.key] for robot in draft.robots]
    if any(gates) and not any(GATE_ENABLED.name in gate for gate in gates):
        first = min((each for gate in gates for each in gate.values()), key=lambda each: each.line)
        place = first.path.rpartition('.')[0]
        yield Problem(first.line, f'{place} has no effect without `enabled: true`')


def _summary(swarm: Swarm) -> Iterator[str]:
    ungated = ', '.join(robot.name for robot in swarm.robots if robot.gate is None)
    if ungated and swarm.site.get('right_of_way'):
        yield (
            f'warning: without a gate, nothing stops {ungated} from leaving the held floor; '
            'set `velocity_gate: {enabled: true}`'
        )


_TABLE = ParameterTable(
    '`velocity_gate` (section `velocity_gate`)',
    GATE.parameters,
    '`enabled` is a key of `swarm.yaml` alone.',
    rank=80,
)
SCHEMA = YamlSchema(
    sections=(GATE,), tables=(_TABLE,), checks=(_a_gate_is_enabled,), summary=_summary
)
