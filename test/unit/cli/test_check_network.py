"""`swarm check` and `swarm init` on networks that cannot work, and on a swarm that grows."""

from __future__ import annotations

from pathlib import Path
import re
import shlex

import pytest

from swarm_consensus.cli.main import main
from swarm_consensus.core.client import discovery
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.ros.processes import cyclone
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.operations.network_findings import (
    cyclone_findings,
    machine_warnings,
    with_cyclone_setting,
)

CYCLONE = 'middleware: rmw_cyclonedds_cpp'
RADIO = '<General><Interfaces><NetworkInterface name="wlan0"/></Interfaces></General>'


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ('CYCLONEDDS_URI', 'RMW_IMPLEMENTATION'):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
def check(capsys):
    def run(network):
        text = f'swarm: field\nrobots: 3\nnetwork: {{discovery: subnet, open: true, {network}}}\n'
        Path('swarm.yaml').write_text(text)
        return main(['check', 'swarm.yaml', '--robot', 'robot_1']), capsys.readouterr().err

    return run


def exported(text):
    """Return the value that the command in a text gives CYCLONEDDS_URI."""
    return shlex.split(re.search('export CYCLONEDDS_URI=(.*)', text)[1])[0]


@pytest.mark.parametrize(
    ('setting', 'value'),
    [
        *(
            ('static_peers: ["{}"]', peer)
            for peer in ('127.0.0.2:7400', '127.0.0.0/24', 'me@a.local', '127.0.0.256', 'a,b')
        ),
        ('interface: "{}"', 'wlan0, eth0'),
        ('interface: "{}"', '127.0.0.0/24'),
        ('link: private, graph_interface: "{}"', 'eth0,eth1'),
    ],
)
def test_check_rejects_an_invalid_network_value_that_still_loads(check, setting, value):
    code, errors = check(setting.format(value))
    assert code == 2 and f'"{value}" is invalid' in errors
    assert load_swarm('swarm.yaml').name == 'field'


@pytest.mark.parametrize(
    'network',
    [
        'static_peers: [off.invalid, robot_2, 127.0.0.2, "::1"]',
        f'static_peers: ["127.0.0.2:7400"], {CYCLONE}',
        'interface: lo',
        'interface: 127.0.0.1',
    ],
)
def test_valid_peers_and_interfaces_pass(check, network):
    code, errors = check(network)
    assert code == 0 and 'network.' not in errors


@pytest.mark.parametrize(
    'network', ['interface: wlan77', 'interface: 192.0.2.77', 'link: private, graph_interface: e77']
)
def test_a_missing_interface_is_a_warning_since_it_may_come_late(check, network):
    code, errors = check(network)
    assert code == 0 and '77", which this machine does not have' in errors


def test_check_warns_about_a_middleware_that_is_not_installed(tmp_path):
    shell = {'RMW_IMPLEMENTATION': 'rmw_other_cpp', 'AMENT_PREFIX_PATH': str(tmp_path)}
    (warning,) = machine_warnings(NetworkSettings(), shell)
    assert 'rmw_other_cpp is not installed' in warning
    assert not [*machine_warnings(NetworkSettings(middleware='rmw_fastrtps_cpp'), shell)]
    index = tmp_path / 'share/ament_index/resource_index/rmw_typesupport'
    index.mkdir(parents=True)
    (index / 'rmw_other_cpp').touch()
    assert not [*machine_warnings(NetworkSettings(), shell)]


def test_init_and_check_give_the_cyclone_setting_that_clears_the_warning(
    check, capsys, monkeypatch
):
    assert main(['init', 'new', '--network']) == 0
    capsys.readouterr()
    setting = exported(Path('new/env.sh').read_text())
    assert exported(check(f'link: private, {CYCLONE}')[1]) == cyclone.loopback()
    assert setting == cyclone.loopback({})
    monkeypatch.setenv('CYCLONEDDS_URI', setting)
    assert 'CYCLONEDDS_URI' not in check(f'link: private, {CYCLONE}')[1]


@pytest.mark.parametrize(
    ('network', 'uri', 'warns'),
    [
        ({}, '', True),
        ({'link': 'zenoh', 'discovery': 'subnet'}, RADIO, True),
        ({'link': 'private', 'graph_interface': 'eth0'}, RADIO, True),
        ({'link': 'private', 'graph_interface': 'eth0'}, RADIO.replace('wlan0', 'eth0'), False),
        ({'link': 'private'}, RADIO.replace('wlan0', 'lo'), False),
        ({'link': 'private'}, 'file:///etc/cyclone.xml', False),
        ({'discovery': 'subnet'}, '', False),
        ({'link': 'private', 'middleware': 'rmw_fastrtps_cpp'}, '', False),
    ],
)
def test_cyclone_warning_depends_on_cyclonedds_uri(network, uri, warns):
    settings = NetworkSettings(**{'middleware': cyclone.RMW, **network})
    assert bool([*cyclone_findings(settings, {'CYCLONEDDS_URI': uri})]) == warns


def test_missing_publisher_finding_suggests_the_cyclone_loopback_setting():
    missing = Finding('topic-no-publisher', 'no publisher', 'start the driver')
    network = NetworkSettings(link='private', middleware=cyclone.RMW)
    assert exported(with_cyclone_setting(missing, network).fix) == cyclone.loopback()
    assert with_cyclone_setting(missing, NetworkSettings(link='private')) == missing


def test_client_shows_the_cyclone_loopback_hint_until_it_is_set(monkeypatch):
    assert discovery.loopback_hint() == ''
    monkeypatch.setattr(discovery, 'get_rmw_implementation_identifier', lambda: cyclone.RMW)
    monkeypatch.setenv('CYCLONEDDS_URI', exported(discovery.loopback_hint()))
    assert discovery.loopback_hint() == ''


def test_advice_for_adding_a_robot_works_and_keeps_existing_keys(capsys):
    assert main(['init', '--network']) == 0
    keys = {path: path.read_bytes() for path in Path('keys').iterdir()}
    file = Path('swarm.yaml')
    file.write_text(file.read_text().replace('robots: 3', 'robots: 4'))
    assert main(['keys', 'swarm.yaml']) != 0
    assert '--own' in capsys.readouterr().err
    assert main(['check', 'swarm.yaml']) == 2
    advice = re.search('`swarm (keys FILE .*?)`', capsys.readouterr().err)[1]
    assert main(advice.replace('FILE', 'swarm.yaml').split()) == 0
    line = re.search(r'robot_4: \{.*\}', capsys.readouterr().out)[0]
    file.write_text(file.read_text().replace('  operator:', f'  {line}\n  operator:'))
    assert main(['check', 'swarm.yaml']) == 0
    assert keys == {path: path.read_bytes() for path in keys}
