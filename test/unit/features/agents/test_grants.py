"""Tests that an assistant can change only what swarm.yaml grants, whatever a text claims."""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_checks import mistaken_settings
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.agents.assistant.grants import Grants


@pytest.mark.parametrize(
    ('granted', 'tool', 'name', 'allowed'),
    [
        ((), 'propose', 'mode', False),
        (('propose',), 'propose', 'mode', True),
        (('propose:mode',), 'propose', 'mode', True),
        (('propose:mode',), 'propose', 'mode/7', True),
        (('propose:mode',), 'propose', 'modes', False),
        (('propose:mode',), 'propose', 'target', False),
        (('propose:mode',), 'remember', 'mode', False),
        (('stop_robots',), 'stop_robots', '', True),
    ],
)
def test_grant_allows_only_its_tool_and_named_target(
    granted: tuple[str, ...], tool: str, name: str, allowed: bool
) -> None:
    refusal = Grants(granted).refusal(tool, name)
    assert (refusal == '') is allowed
    if refusal:
        assert 'nothing has changed' in refusal and tool in refusal


def test_confirm_rule_grants_tool_and_overrides_plain_grant() -> None:
    grants = Grants(['propose', 'remember'], ['propose:target', 'stop_robots'])
    assert not grants.refusal('stop_robots') and grants.needs_yes('stop_robots')
    assert grants.needs_yes('propose', 'target/7')
    assert not grants.refusal('propose', 'mode') and not grants.needs_yes('propose', 'mode')


@pytest.mark.parametrize('rule', ['top_speed', 'Top_Speed', ' top_speed', 'top_speed/*'])
@pytest.mark.parametrize(
    'name', ['top_speed', 'TOP SPEED ', 'top_speed\u200b/1', '/top-speed', '\uff54op_speed']
)
def test_spelling_variants_of_a_name_still_require_confirmation(rule: str, name: str) -> None:
    grants = Grants(['propose'], [f'propose:{rule}'])
    assert grants.needs_yes('propose', name)
    assert not grants.needs_yes('propose', 'top_speeds')


@pytest.mark.parametrize('rule', ['propose:mode,speed', 'propose:speed/*/max', 'propose:*'])
def test_misspelt_confirm_rule_requires_approval_and_grants_nothing(rule: str) -> None:
    assert Grants(['propose'], [rule]).needs_yes('propose', 'speed/left/max')
    assert Grants([rule], [rule]).refusal('propose', 'speed/left/max')
    swarm = parse_swarm(f'swarm: a\nrobots: 2\nagents: {{confirm: ["{rule}"]}}\n', '/x/swarm.yaml')
    (mistake,) = mistaken_settings(swarm)
    assert mistake.startswith(f'agents.confirm: "{rule}"')


def test_reserved_name_right_is_valid_in_grants_but_not_in_confirm() -> None:
    assert grants('grants: [remember, write_history, "change_models:signs"]')
    with pytest.raises(SwarmFileError, match='no tool "write_history"'):
        grants('confirm: [write_history]')


def test_only_the_exact_spelling_is_granted() -> None:
    assert Grants(['propose:mode'], ['propose:speed']).refusal('propose', 'Mode')
    assert Grants(['propose:mode'], ['propose:speed']).refusal('propose', 'Speed')


def test_grant_refusal_escapes_the_name() -> None:
    assert '["propose:a\\"\\n\\u202e"]' in Grants().refusal('propose', 'a"\n\u202e')


def grants(text: str) -> Mapping[str, object]:
    return parse_swarm(f'swarm: a\nrobots: 2\nagents: {{{text}}}\n', '/x/swarm.yaml').agents


def test_grants_are_loaded_from_swarm_file_and_typos_are_rejected() -> None:
    found = grants('grants: ["propose:mode", stop_robots], confirm: [add_task]')
    assert found == {'grants': ['propose:mode', 'stop_robots'], 'confirm': ['add_task']}
    with pytest.raises(SwarmFileError, match='confirm: there is no tool "add_tsk" to grant; did'):
        grants('confirm: [add_tsk]')
    with pytest.raises(SwarmFileError, match='no tool "stop_robot" to grant; did you mean'):
        grants('grants: [stop_robot]')
    with pytest.raises(SwarmFileError, match='stop_robots takes no name'):
        grants('grants: ["stop_robots:robot_1"]')
