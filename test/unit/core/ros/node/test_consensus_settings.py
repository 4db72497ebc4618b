"""Tests of converting parameters to runtime settings for level `agreed` and keys, without ROS."""

from __future__ import annotations

from pathlib import Path

import pytest
from swarm_testing.virtual_swarm import changed

from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.fusion.entry_point import load_rule
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.settings import SubjectSettings
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.key_files import write_keys
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.ros.node.consensus_settings import config_from, keys_from, policy_from
from swarm_consensus.core.settings.consensus_parameters import CONSENSUS_PARAMETERS
from swarm_consensus.features.agreed.settings import AgreedSettings
from swarm_consensus.features.fleet.tasks.settings import TaskSettings


def policy(**changes: Value) -> Policy:
    return policy_from('sign', SubjectSettings.from_values({'level': 'agreed'} | changes), 4)


def config(
    robots: int, *, policies: tuple[Policy, ...] = (), has_keys: bool = False, **changes: Value
) -> RuntimeConfig:
    values = {parameter.name: parameter.default for parameter in CONSENSUS_PARAMETERS}
    names: Value = [f'r{number}' for number in range(robots)]
    given = values | {'swarm': 'team', 'robot': 'r0', 'robots': names} | changes
    return config_from(given, policies, has_keys=has_keys)


AGREED = policy()


def test_agreed_level_policy_is_built_from_parameters() -> None:
    assert (AGREED.level, AGREED.fusion, AGREED.support) == (Level.AGREED, 'log_linear', 0)
    assert policy(support=2, fusion='median').support == 2
    assert policy(level='fused').level is Level.FUSED


@pytest.mark.parametrize(
    ('changes', 'message'),
    [
        ({'support': 5}, r'^subject\.sign\.support is 5, must be from 0 to the 4 robots'),
        ({'fusion': 'mean'}, r"^subject\.sign\.fusion is 'mean', must be one of log_linear, "),
        (
            {'fusion': 'plurality', 'level': 'committed'},
            r"^subject\.sign\.fusion is 'plurality', which only `level: agreed` has; use",
        ),
        ({'gossip': 'averaging', 'level': 'committed', 'fusion': 'linear'}, 'only `level: fused`'),
        ({'gossip': 'averaging', 'level': 'fused', 'fusion': 'median'}, 'median needs `exact`'),
        (
            {'gossip': 'robust', 'level': 'fused'},
            'liars is 1, which needs 5 fully connected robots',
        ),
        ({'gossip': 'rumour'}, r"gossip is 'rumour', must be one of exact, averaging, robust"),
        ({'gossip': 'robust', 'level': 'fused', 'fusion': 'linear'}, 'write `fusion: log_linear`'),
        (
            {'fusion': 'no_such:rule'},
            r"^subject\.sign\.fusion is 'no_such:rule', but this robot has no module 'no_such'; ",
        ),
        ({'fusion': 'math:pi'}, r"'math:pi', which is a float and no function"),
        ({'level': 'agred'}, r"^subject\.sign\.level is 'agred', must be one of fused, agreed, "),
    ],
)
def test_invalid_policy_error_suggests_fix(changes: dict[str, Value], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        policy(**changes)


def test_custom_fusion_rule_is_resolved_at_configure_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / 'rules_of_a_test.py').write_text('def rule(votes, subject):\n    return None\n')
    monkeypatch.syspath_prepend(tmp_path)
    load_rule.cache_clear()
    assert policy(fusion='rules_of_a_test:rule').fusion == 'rules_of_a_test:rule'
    load_rule.cache_clear()


@pytest.mark.parametrize(
    ('robots', 'kind', 'most', 'has_keys', 'borne'),
    [
        (1, 'auto', -1, False, (False, 0)),
        (2, 'auto', -1, False, (False, 0)),
        (3, 'auto', -1, False, (False, 1)),
        (7, 'auto', -1, False, (False, 3)),
        (7, 'auto', -1, True, (True, 2)),
        (7, 'auto', 1, True, (True, 1)),
        (7, 'byzantine', -1, False, (True, 2)),
        (7, 'crash', -1, True, (False, 3)),
        (1, 'auto', -1, True, (True, 0)),
        (3, 'auto', 0, True, (True, 0)),
        (3, 'crash', -1, True, (False, 1)),
    ],
)
def test_fault_settings_resolve_to_tolerated_fault_count(
    robots: int, kind: str, most: int, has_keys: bool, borne: tuple[bool, int]
) -> None:
    made = config(
        robots, policies=(AGREED,), has_keys=has_keys, agreed_faults=kind, agreed_faults_max=most
    )
    assert (made.of(AgreedSettings).lies, made.of(AgreedSettings).faults) == borne


@pytest.mark.parametrize(
    ('robots', 'kind', 'most', 'has_keys', 'message'),
    [
        (
            3,
            'auto',
            1,
            True,
            r'^agreed_faults_max is 1, but 1 liar among 3 robots .* 4 robots are needed',
        ),
        (
            6,
            'byzantine',
            2,
            False,
            r'tolerate 2, and 6 tolerate 1: add robots, or lower agreed_faults_max',
        ),
        (2, 'crash', 1, False, r'^agreed_faults_max is 1, but of 2 robots 1 are not a majority'),
        (3, 'byzantine', -1, False, r'^agreed_faults is byzantine, but 3 robots cannot tolerate'),
        (
            3,
            'auto',
            -1,
            True,
            r'^agreed_faults is auto, which means byzantine if the swarm has keys, but 3 robots '
            'cannot',
        ),
        (257, 'auto', -1, False, r'^the level agreed supports 256 robots, but the swarm has 257'),
    ],
)
def test_excessive_fault_count_is_rejected_with_reason(
    robots: int, kind: str, most: int, has_keys: bool, message: str
) -> None:
    with pytest.raises(ValueError, match=message):
        config(
            robots,
            policies=(AGREED,),
            has_keys=has_keys,
            agreed_faults=kind,
            agreed_faults_max=most,
        )


def test_swarm_without_agreed_level_accepts_any_size() -> None:
    """Keys work at every level and for swarms of any size."""
    committed = policy(level='committed')
    assert config(3, policies=(committed,), has_keys=True).of(AgreedSettings).faults == 0
    assert config(300, policies=(committed,)).of(AgreedSettings).faults == 0


def test_agreed_level_settings_reach_runtime() -> None:
    made = config(
        3,
        weights=[1.0, 2.0, 0.5],
        agreed_resend=0.05,
        agreed_window=2,
        agreed_instances_max=9,
        agreed_on_equivocation='exclude',
    )
    assert made.weights == (1.0, 2.0, 0.5)
    agreed = made.of(AgreedSettings)
    assert agreed.resend_ns == 50 * MILLISECOND
    assert (agreed.window, agreed.instances_max, agreed.exclude) == (2, 9, True)
    assert not config(3).of(AgreedSettings).exclude


@pytest.mark.parametrize(
    ('changes', 'message'),
    [
        ({'agreed_lies': True, 'agreed_faults': 1}, 'tolerate 1, and 3 tolerate 0'),
        ({'agreed_faults': 2}, 'tolerate 2, and 3 tolerate 1'),
        ({'agreed_faults': -1}, 'invalid swarm size'),
        ({'weights': (1.0,)}, '1 numbers for 3 robots; give one for each'),
        ({'weights': (1.0, 0.0, 1.0)}, 'must be above 0 and at most 1000'),
        ({'weights': (1.0, float('nan'), 1.0)}, 'must be above 0'),
        ({'agreed_window': 0}, 'must be above 0'),
        ({'agreed_instances_max': 0}, 'must be above 0'),
        ({'agreed_resend_ns': 0}, 'must be above 0'),
    ],
)
def test_runtime_rejects_contradictory_settings(changes: dict[str, object], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        changed(RuntimeConfig('team', 'a', ('a', 'b', 'c')), **changes)


# -- keys ------------------------------------------------------------------------------------------


def test_empty_keys_directory_setting_means_no_keys() -> None:
    assert keys_from({'swarm': 'team', 'robot': 'r0', 'robots': ['r0'], 'keys_folder': ''}) is None


def test_keys_are_loaded_from_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    names = ['r0', 'r1', 'r2', 'r3']
    dealt = deal('team', names, 1)
    write_keys(tmp_path / 'keys', dealt)
    values: dict[str, Value] = {'swarm': 'team', 'robot': 'r1', 'robots': list(names)}
    assert keys_from({**values, 'keys_folder': str(tmp_path / 'keys')}) == dealt['r1']
    monkeypatch.setenv('HOME', str(tmp_path))
    assert keys_from({**values, 'keys_folder': '~/keys'}) == dealt['r1']
    with pytest.raises(KeysError, match='has no key of r4'):
        keys_from({**values, 'robots': [*names, 'r4'], 'keys_folder': str(tmp_path / 'keys')})


@pytest.mark.parametrize(
    ('robots', 'dealt', 'most', 'fits'),
    [
        (4, 1, -1, True),
        (7, 2, -1, True),
        (7, 1, -1, False),
        (7, 1, 1, True),
        # The keys need more shares than necessary, but there are enough honest robots.
        (7, 3, 1, True),
        # Too few honest robots: two silent ones would block the others forever.
        (7, 5, 2, False),
    ],
)
def test_keys_must_match_tolerated_faulty_robot_count(
    robots: int, dealt: int, most: int, fits: bool
) -> None:
    settings = config(robots, policies=(AGREED,), has_keys=True, agreed_faults_max=most)
    keys = deal('team', settings.robots, dealt)['r0']
    if fits:
        settings.of(AgreedSettings).check_keys(settings, keys)
    else:
        with pytest.raises(
            ValueError, match=f'were generated for {dealt} robots that lie, but these'
        ):
            settings.of(AgreedSettings).check_keys(settings, keys)


def test_crash_only_fault_model_accepts_keys_of_any_threshold() -> None:
    settings = config(7, policies=(AGREED,), has_keys=True, agreed_faults='crash')
    settings.of(AgreedSettings).check_keys(settings, deal('team', settings.robots, 0)['r0'])


def test_task_parameters_convert_to_settings() -> None:
    settings = config(3, tasks_method='greedy', tasks_duty=8.0, tasks_bundle_max=2).of(TaskSettings)
    assert (settings.method.value, settings.bundle_max) == ('greedy', 2)
    assert settings.duty_ns == 8 * 10**9
    defaults = config(3).of(TaskSettings)
    assert defaults == TaskSettings()
    tuned = config(
        3,
        tasks_drift_percent=20,
        tasks_settle=0.7,
        tasks_compare_period=0.4,
        tasks_relay_window=0.05,
        tasks_relay_heard=1,
    ).of(TaskSettings)
    assert (tuned.drift_percent, tuned.settle_ns) == (20, 700_000_000)
    # The duty is reduced by a fifth for clock drift.
    assert tuned.sure_ns == 4 * 10**9
    bidder = tuned.bidder('r0', 1, 20_000_000)
    assert (bidder.compare_ticks, bidder.relay_ticks, bidder.relay_heard) == (20, 3, 1)


@pytest.mark.parametrize(
    ('changes', 'message'),
    [
        ({'tasks_scoring': 'best'}, "^tasks: there is no scoring 'best'; there is"),
        ({'tasks_scoring': 'nowhere:f'}, "^tasks: tasks_scoring is 'nowhere:f', but"),
        ({'tasks_scoring': 'math:sqrt'}, 'must take two arguments, `robot` and `path`'),
        ({'tasks_duty': 2.0}, r'^tasks: duty \(2 s\) must be longer'),
        (
            {'tasks_drift_percent': 45},
            r'^tasks: duty \(5 s\) must be longer: after subtracting 45 % for',
        ),
    ],
)
def test_invalid_task_settings_are_rejected(changes: dict[str, Value], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        config(3, **changes)


def test_custom_task_scoring_is_loaded() -> None:
    gains = config(3, tasks_scoring='math:dist').of(TaskSettings).load_scoring()
    assert type(gains).__name__ == 'UserPathScoring'
