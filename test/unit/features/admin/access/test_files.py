"""Members and roles in swarm.yaml, keys of one's own, and the level agreed with them."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
import re

import pytest
from swarm_testing.agreed_subjects import policies
from swarm_testing.keyed_swarm import holder, stranger_keys, swarm_keys
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.cli.main import main
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.core.radio.keys.threshold_coin import ThresholdCoin
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_checks import doubtful_settings
from swarm_consensus.core.settings.swarm_file import load_swarm, parse_swarm
from swarm_consensus.features.admin.access.identity import roles_of, station_keys
from swarm_consensus.operations.file_findings import start_warnings
from swarm_consensus.simulation.network import Faults

HEAD = 'swarm: team\nrobots: [a, b, c, d]\nsubjects: {mode: {}}\n'
KEYS = 'keys: {folder: keys}\n'
KEY = holder('x').key.hex()


@pytest.fixture
def file(tmp_path: Path) -> Path:
    (tmp_path / 'swarm.yaml').write_text(HEAD + KEYS + 'members:\n')
    return tmp_path / 'swarm.yaml'


def make_own(file: Path, capsys, name: str, *options: str) -> None:
    """Make a key, and add the line that the command prints to the file."""
    assert main(['keys', str(file), '--own', name, *options]) == 0
    line = re.search(rf'^  {name}: .*\n', capsys.readouterr().out, re.M)[0]
    file.write_text(file.read_text() + line)


def check(file: Path, capsys, *options: str) -> tuple[int, str]:
    capsys.readouterr()
    return main(['check', str(file), *options]), ''.join(capsys.readouterr())


@pytest.mark.parametrize(
    ('text', 'message'),
    [
        (f'members: {{a: {{key: {KEY}}}}}', 'members: has no effect without keys'),
        (KEYS + 'roles: {pilot: [ad_task]}', 'no right "ad_task"; did you mean "add_task"?'),
        (KEYS + 'roles: {pilot: [look:far]}', 'look takes no name'),
        (KEYS + 'roles: {pilot: ["propose: mode"]}', 'without spaces'),
        (KEYS + 'roles: {observer: [look]}', 'roles.observer: is built in'),
        (KEYS + f'members: {{x: {{key: {KEY}, role: operater}}}}', 'did you mean "operator"?'),
        (KEYS + f'members: {{a: {{key: {KEY}, role: operator}}}}', '"a" is a robot'),
        (KEYS + f'members: {{a: {{key: {KEY}}}, b: {{key: {KEY}}}}}', 'is also the key of a'),
        (KEYS + 'members: {x: {role: operator}}', 'members.x.key: missing'),
        (KEYS + 'members: {a: {key: abc}}', 'must be the 64 hex digits'),
        (KEYS + f'members: {{a: {{key: "{"0" * 64}"}}}}', 'is not an Ed25519 public key'),
    ],
)
def test_invalid_member_or_role_setting_gives_one_error(text, message, tmp_path):
    with pytest.raises(SwarmFileError) as caught:
        parse_swarm(f'{HEAD}{text}\n', tmp_path / 'swarm.yaml')
    (line,) = str(caught.value).splitlines()
    assert message in line


@pytest.mark.parametrize(
    ('right', 'spelling'),
    [
        ('write_keys:orders/*', '"write_keys:orders"'),
        ('write_keys:orders/**', '"write_keys:orders"'),
        ('write_keys:orders/', '"write_keys:orders"'),
        ('write_keys:*', '"write_keys"'),
        ('propose:mode,route', '"propose:mode", "propose:route"'),
        ('propose:mode/*, propose:route', '"propose:mode", "propose:route"'),
    ],
)
def test_a_misspelt_right_fails_the_check_but_starts_and_grants_no_more(
    right, spelling, file, capsys
):
    file.write_text(f'{HEAD}{KEYS}roles: {{clerk: ["{right}"]}}\n')
    status, said = check(file, capsys)
    assert status == 2 and f'roles.clerk: "{right}"' in said and spelling in said
    swarm = parse_swarm(file.read_text(), file)
    assert any(spelling in each for each in start_warnings(swarm, 1))
    keyring = Keyring([holder('pia', 'clerk')], roles_of(swarm))
    for name in ('orders/1', 'mode'):
        assert spelling in keyring.refusal('pia', right.partition(':')[0], name)


@pytest.mark.parametrize(
    ('rights', 'warnings'),
    [
        ('"read_topics:/rear/scan", "write_keys:/a", propose', []),
        ('"propose:model/signs", "change_models:signs"', []),
        (
            '"propose:model/signs"',
            [
                'roles.clerk: "propose:model/signs" is for a reserved name, and needs '
                '"change_models:signs" too'
            ],
        ),
    ],
)
def test_a_right_for_a_reserved_name_warns_without_the_right_of_its_feature(rights, warnings, file):
    swarm = parse_swarm(f'{HEAD}{KEYS}roles: {{clerk: [{rights}]}}\n', file)
    assert doubtful_settings(swarm) == warnings


def test_swarm_with_own_keys_passes_check_without_a_dealer(file, capsys):
    file.write_text(file.read_text().replace('mode: {}', 'mode: {level: agreed}'))
    for name in 'abc':
        make_own(file, capsys, name)
    assert 'has no key of d' in check(file, capsys, '--robot', 'a')[1]
    make_own(file, capsys, 'd')
    code, text = check(file, capsys)
    assert code == 0 and 'uses local coins' in text and 'no member has the right' in text
    assert (file.parent / 'keys/a.key').stat().st_mode & 0o777 == 0o600
    assert main(['keys', str(file)]) == 2


def test_own_and_dealt_keys_can_share_keys_directory(file, capsys):
    make_own(file, capsys, 'olga', '--role', 'operator')
    make_own(file, capsys, 'a')
    own = (file.parent / 'keys/a.key').read_text()
    assert main(['keys', str(file)]) == 0 and main(['keys', str(file), '--force']) == 0
    assert 'earlier key set' not in capsys.readouterr().out
    assert (file.parent / 'keys/a.key').read_text() == own
    code, text = check(file, capsys)
    assert code == 0 and 'stations: olga (operator)' in text
    assert set(station_keys(load_swarm(file)).keyring().holders) == {*'abcd', 'olga'}
    file.write_text(file.read_text().replace('mode: {}', 'mode: {level: agreed}'))
    assert check(file, capsys)[0] == 0
    make_own(file, capsys, 'b', '--force')
    code, text = check(file, capsys)
    assert code != 0 and 'only 2 robots have a dealt key, but the level agreed needs 3' in text


@pytest.mark.parametrize('name', ['a', 'olga'])
def test_check_reports_mismatched_key_file(file, capsys, name):
    make_own(file, capsys, name, '--role', 'robot' if name == 'a' else 'operator')
    assert main(['keys', str(file)]) == 0
    assert main(['keys', str(file), '--own', name]) == 2
    assert main(['keys', str(file), '--own', name, '--force']) == 0
    assert f'{name}.key: does not match the key of {name} in `members`' in check(file, capsys)[1]


def test_station_must_be_named_if_several_station_keys_exist(file, capsys):
    assert main(['keys', str(file)]) == 0
    assert station_keys(load_swarm(file)).robot == 'operator'
    make_own(file, capsys, 'olga', '--role', 'observer')
    assert station_keys(load_swarm(file)).robot == 'olga'
    make_own(file, capsys, 'otto', '--role', 'observer')
    with pytest.raises(KeysError, match='olga, otto; choose one with --as'):
        station_keys(load_swarm(file))
    assert station_keys(load_swarm(file), 'otto').robot == 'otto'
    for name in ('operator', 'olga', 'otto'):
        (file.parent / 'keys' / f'{name}.key').unlink()
    with pytest.raises(KeysError, match='has no key of a station'):
        station_keys(load_swarm(file))


@pytest.mark.parametrize(
    ('options', 'message'),
    [
        ('--own olga', 'does not name "olga"; add --role'),
        ('--own ../x --role robot', 'must be letters'),
        ('--own a --role operator', '"a" is a robot'),
        ('--own x --role king', 'there is no role "king"'),
        ('--role robot', '--role needs'),
        ('--revoke a --guests x', '--guests is only for generating'),
        ('--robot a', '--robot and --as need'),
        ('--admit x abc --role robot', 'the key of x must be the 64 hex digits'),
        ('--revoke a', 'has no key of a station'),
    ],
)
def test_invalid_keys_command_writes_no_files(file, capsys, options, message):
    assert main(['keys', str(file), *options.split()]) == 2
    assert message in capsys.readouterr().err and not (file.parent / 'keys').exists()


@pytest.mark.slow
@pytest.mark.parametrize('dealt', [False, True])
def test_robots_with_their_own_keys_agree(dealt, monkeypatch):
    """With a dealer, r1 has no share and must combine those of the others."""
    keys = swarm_keys(names(4), dealt_for='zoo' if dealt else '')
    if dealt:
        keys['r1'] = stranger_keys('r1', keys['r1'])
        keys = {name: replace(each, members=(holder('r1'),)) for name, each in keys.items()}
    # Without the fixed first rounds, every agreement needs the coin.
    monkeypatch.setattr('swarm_consensus.features.agreed.protocol.coin.FIXED', (None,))
    tossed, value = set(), ThresholdCoin.value
    monkeypatch.setattr(
        ThresholdCoin, 'value', lambda coin, *given: tossed.add(coin._robot) or value(coin, *given)
    )
    faults = Faults(delay_max_ns=5 * MILLISECOND)
    swarm = VirtualSwarm(4, 1, faults, policies(4), keys=keys, agreed_lies=True, agreed_faults=1)
    swarm.run(0.5)
    swarm.world.crash('r4')
    swarm.propose('r1', 'north', 'goal', timeout=5.0)
    swarm.run(3.0)
    assert [swarm.decisions(robot)[-1].choice for robot in names(3)] == ['north'] * 3
    assert tossed == (set(names(3)) if dealt else set())
