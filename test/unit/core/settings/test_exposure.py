"""A file is local, closed or open, and nothing but `open: true` opens it."""

from __future__ import annotations

from pathlib import Path
import re
import shlex
import shutil

import pytest

from swarm_consensus.cli._support.validation import require_valid
from swarm_consensus.cli.main import main
from swarm_consensus.core.radio.keys.rights import MANAGE_KEYS
from swarm_consensus.core.ros.node.consensus_settings import keys_from
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.settings.exposure import Exposure, exposure_findings, exposure_of
from swarm_consensus.core.settings.network_parameters import network_from
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.admin.stations.identity import station_identity
from swarm_consensus.operations.file_findings import start_warnings
from swarm_consensus.simulation.robot_settings import settings_of

FILE = 'swarm.yaml'
KEYS = 'keys: {folder: keys}'
OTHER_HOSTS = [
    'discovery: subnet',
    'static_peers: [10.0.0.2]',
    'graph_interface: lo',
    'link: private, discovery: subnet',
    'link: zenoh, routers: [base]',
    'link: zenoh, zenoh_config: zenoh.json5',
    'link: zenoh, discovery: system_default',
]


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(network: str, more: str = ''):
    Path(FILE).write_text(f'swarm: team\nrobots: 3\nnetwork: {{{network}}}\n{more}\n')
    return load_swarm(FILE)


@pytest.mark.parametrize('network', ['', 'discovery: off', 'link: private', 'static_peers: []'])
def test_file_without_other_hosts_is_local_and_needs_no_keys(network):
    swarm = write(network)
    assert exposure_of(swarm.network) is Exposure.LOCAL
    assert not swarm.keys_folder


@pytest.mark.parametrize('more', ['', 'keys: {folder: ""}'])
@pytest.mark.parametrize('network', OTHER_HOSTS)
def test_file_with_other_hosts_is_closed_and_starts_no_node_without_keys(network, more):
    swarm = write(network, more)
    assert exposure_of(swarm.network) is Exposure.CLOSED
    assert swarm.network.link != 'shared'
    with pytest.raises(SwarmFileError, match=r'`swarm keys swarm.yaml`.*`open: true`'):
        require_valid(swarm, compose(swarm))


@pytest.mark.parametrize('more', ['', KEYS])
@pytest.mark.parametrize('make', [lambda path: None, Path.mkdir, Path.touch])
def test_unusable_key_directory_is_refused(more, make, capsys):
    write('static_peers: [127.0.0.1]', more)
    make(Path('keys'))
    assert main(['check', FILE]) == 2
    assert 'swarm keys' in capsys.readouterr().err


def test_the_one_command_of_the_refusal_closes_robots_and_laptop(capsys):
    swarm = write('discovery: subnet')
    text = Path(FILE).read_text()
    assert main(['check', FILE]) == 2
    command = re.search('`swarm (keys .*?)`', capsys.readouterr().err)[1]
    assert main(shlex.split(command)) == 0
    assert Path(FILE).read_text() == text

    def machine(name):
        Path(name, 'keys').mkdir(parents=True)
        for file in (FILE, 'keys/public.yaml', f'keys/{name}.key'):
            shutil.copy(file, Path(name, file))
        return Path(name, FILE)

    name, operator = station_identity(load_swarm(machine('operator')), '')
    for robot in swarm.robots:
        file = machine(robot.name)
        assert main(['check', str(file), '--robot', robot.name]) == 0
        (node,) = compose(load_swarm(file), robot.name)
        keyring = keys_from(with_defaults(node.parameters)).keyring()
        assert node.parameters['network.link'] == 'private'
        assert keyring.key(name) == operator.public_key
        assert not keyring.refusal(name, MANAGE_KEYS)
    assert 'is closed' in capsys.readouterr().out


def test_changed_key_of_the_operator_in_the_public_file_is_refused(capsys):
    write('discovery: subnet')
    assert main(['keys', FILE]) == 0
    public = Path('keys/public.yaml')
    other = re.search(r"- ('\w+')", public.read_text())[1]
    public.write_text(re.sub(r"operator: '\w+'", f'operator: {other}', public.read_text()))
    assert main(['check', FILE]) == 2
    assert 'was not generated together' in capsys.readouterr().err


def test_offline_simulation_needs_no_keys():
    assert len(settings_of(write('discovery: subnet'))) == 3


@pytest.mark.parametrize(
    ('network', 'more', 'message'),
    [
        ('discovery: subnet, link: shared', '', 'link is "shared".*`open: true`'),
        ('discovery: subnet, link: shared', KEYS, 'link is "shared".*`open: true`'),
        ('discovery: system_default', '', '`link: shared` with `open: true`'),
        ('discovery: subnet, link: private, open: true', KEYS, 'open has no effect'),
        ('discovery: subnet, open: perhaps', '', 'network.open'),
        ('discovery: subnet', 'consensus: {network.open: true}', 'not set here'),
        ('discovery: subnet', 'consensus: {network.link: shared}', 'not set here'),
        ('discovery: subnet', 'consensus: {keys_folder: ""}', 'not set here'),
    ],
)
def test_file_in_no_state_is_refused_with_one_problem(network, more, message):
    with pytest.raises(SwarmFileError, match=message) as caught:
        write(network, more)
    assert len(caught.value.problems) == 1


@pytest.mark.parametrize(
    ('network', 'more'),
    [('', ''), ('discovery: subnet', ''), ('discovery: subnet', KEYS), ('link: private', '')],
)
def test_open_swarm_says_so_at_the_start_and_in_each_robot(network, more):
    swarm = write(f'open: true, {network}', more)
    assert bool(swarm.keys_folder) == bool(more)
    assert any('warning: the swarm is open' in line for line in start_warnings(swarm, 3))
    for node in compose(swarm):
        (finding,) = exposure_findings(network_from(node.parameters))
        assert finding.code == 'swarm-open'
