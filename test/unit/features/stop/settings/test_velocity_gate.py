"""Tests of `velocity_gate` in swarm.yaml: which robots have a gate, and its settings."""

from __future__ import annotations

import pytest

from swarm_consensus.core.settings.compose import compose
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.node.simulated import simulated


def gates(text: str) -> dict[str, dict[str, object]]:
    specs = compose(parse_swarm(f'swarm: team\n{text}', '/somewhere/swarm.yaml'))
    return {s.full_name: dict(s.parameters) for s in specs if s.executable == 'velocity_gate'}


def test_gate_is_launched_only_where_configured() -> None:
    assert gates('robots: 2\n') == {}
    some = gates(
        'velocity_gate: {enabled: true, silence: 2 s}\n'
        'robots:\n  - name: a\n    velocity_gate: {silence: 0}\n  - b\n'
        '  - {name: c, velocity_gate: {enabled: false}}\n'
    )
    assert some == {'/a/velocity_gate': {'silence': 0.0}, '/b/velocity_gate': {'silence': 2.0}}


def test_gate_settings_without_enabled_are_rejected() -> None:
    with pytest.raises(SwarmFileError, match='velocity_gate has no effect without `enabled: true`'):
        gates('robots: 2\nvelocity_gate: {silence: 2 s}\n')


def test_gate_uses_twist_messages_in_simulation() -> None:
    text = 'swarm: team\nrobots: 1\nvelocity_gate: {enabled: true, message: twist_stamped}\n'
    specs = simulated(parse_swarm(text, '/somewhere/swarm.yaml'))
    [gate] = [dict(s.parameters) for s in specs if s.executable == 'velocity_gate']
    assert gate['message'] == 'twist'
