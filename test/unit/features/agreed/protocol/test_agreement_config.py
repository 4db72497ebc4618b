"""Tests that settings that would break the guarantees are refused with a reason."""

from __future__ import annotations

from typing import Any

import pytest

from swarm_consensus.core.decide.policy.tolerance import ROBOTS_MAX
from swarm_consensus.features.agreed.protocol.config import AgreementConfig
from swarm_consensus.features.agreed.protocol.errors import AgreementConfigError
from swarm_consensus.features.agreed.protocol.messages import PIECES_MAX

FOUR = ('a', 'b', 'c', 'd')


def config(**changes: Any) -> AgreementConfig:
    settings: dict[str, Any] = {'robot': 'a', 'robots': FOUR, 'faults_max': 1, 'lies': True}
    return AgreementConfig(**settings | changes)


def test_default_config_has_expected_thresholds_and_piece_count() -> None:
    made = config()
    assert (made.thresholds.responsive, made.thresholds.one_honest) == (3, 2)
    assert made.pieces.count(made.value_bytes_max) == 5


@pytest.mark.parametrize(
    ('changes', 'words'),
    [
        ({'robot': 'x'}, "robot 'x' is not among the robots"),
        ({'robots': ('a', 'b', 'b', 'd')}, 'duplicate robot name'),
        (
            {'robots': ('a', *map(str, range(ROBOTS_MAX)))},
            f'the agreement supports at most {ROBOTS_MAX}',
        ),
        ({'faults_max': 2}, '7 robots are needed to tolerate 2, and 4 tolerate 1'),
        ({'faults_max': 2, 'lies': False}, '5 robots are needed to tolerate 2, and 4 tolerate 1'),
        ({'faults_max': -1}, '-1 are faulty'),
        ({'resend_ticks': 0}, 'resend_ticks is 0; the minimum is 1'),
        ({'window': 0}, 'window is 0; the minimum is 1'),
        ({'instances_max': 0}, 'instances_max is 0; the minimum is 1'),
        ({'kept_max': 0}, 'kept_max is 0; the minimum is 1'),
        ({'subjects_max': -5}, 'subjects_max is -5; the minimum is 1'),
        ({'outcome_bytes_max': 0}, 'outcome_bytes_max is 0; the minimum is 1'),
        ({'value_bytes_max': -1}, 'value_bytes_max is -1; the minimum is 0'),
        ({'value_bytes_max': PIECES_MAX * 8192 + 1}, 'make the pieces larger'),
        ({'piece_bytes': 0}, 'make the pieces larger'),
    ],
)
def test_invalid_config_is_rejected_with_reason(changes: dict[str, Any], words: str) -> None:
    with pytest.raises(AgreementConfigError) as caught:
        config(**changes)
    assert words in str(caught.value)
