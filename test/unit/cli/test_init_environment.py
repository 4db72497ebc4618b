"""The `env.sh` of `swarm init` gives other programs the file's network, wherever it is copied."""

from __future__ import annotations

import os
from pathlib import Path
import subprocess
from xml.etree import ElementTree

import pytest
import zenoh

from swarm_consensus.cli.main import main
from swarm_consensus.core.ros.processes import cyclone, middleware
from swarm_consensus.core.settings.exposure import Exposure, exposure_of
from swarm_consensus.core.settings.swarm_file import load_swarm

NEW, OLD = middleware.FASTDDS_PROFILES


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv('RMW_IMPLEMENTATION', raising=False)


def sourced(script: str, shell: str = 'bash', **variables: str) -> dict[str, str]:
    command = [shell, '-euc', '. "$1"; env', shell, script]
    environment = {'PATH': os.environ['PATH'], **variables}
    lines = subprocess.check_output(command, env=environment, text=True).splitlines()
    return dict(line.split('=', 1) for line in lines)


def write_by_hand(network: str) -> None:
    Path('swarm.yaml').write_text(f'swarm: team\nrobots: 1\nnetwork: {{{network}}}\n')
    assert main(['init', '--env']) == 0


def interfaces(profile: str) -> set[str | None]:
    return {each.text for each in ElementTree.parse(profile).findall('.//{*}interfaceWhiteList/*')}


@pytest.mark.parametrize(('distro', 'variable'), [('jazzy', OLD), ('kilted', NEW)])
@pytest.mark.parametrize(
    ('options', 'state'), [([], Exposure.LOCAL), (['--hosts', 'a,b,c'], Exposure.CLOSED)]
)
def test_a_moved_script_binds_to_loopback(options, state, distro, variable, capsys, monkeypatch):
    monkeypatch.setenv('CYCLONEDDS_URI', 'file:///only/on/the/laptop.xml')
    assert main(['init', 'first', *options]) == 0
    assert '\n  source env.sh\n' in capsys.readouterr().out
    moved = Path('first').rename("it's $moved").absolute()
    found = sourced(f'{moved}/env.sh', ROS_DISTRO=distro, ROS_STATIC_PEERS='a', **{OLD: 'own.xml'})
    assert Path(found[variable]).parent == moved
    assert interfaces(found[variable]) == {'127.0.0.1'}
    assert (OLD in found) == (distro == 'jazzy')
    assert found['ROS_AUTOMATIC_DISCOVERY_RANGE'] == 'SYSTEM_DEFAULT'
    assert found['CYCLONEDDS_URI'] == cyclone.loopback({})
    assert 'ROS_STATIC_PEERS' not in found
    swarm = load_swarm(moved / 'swarm.yaml')
    assert int(found.get('ROS_DOMAIN_ID', -1)) == swarm.network.domain_id
    assert exposure_of(swarm.network) is state
    assert 'link:' not in swarm.file.read_text() and 'keys:' not in swarm.file.read_text()


def test_the_script_follows_a_changed_file_and_fails_without_its_profile():
    write_by_hand('domain_id: 7')
    write_by_hand('domain_id: 8, discovery: subnet, graph_interface: usb0')
    found = sourced('./env.sh', 'sh')
    assert found['ROS_DOMAIN_ID'] == '8'
    assert interfaces(found[NEW]) == {'127.0.0.1', 'usb0'}
    assert 'name="usb0"' in found['CYCLONEDDS_URI']
    Path(found[NEW]).unlink()
    with pytest.raises(subprocess.CalledProcessError):
        sourced('./env.sh')


def test_only_the_router_of_rmw_zenoh_gets_a_configuration():
    write_by_hand('middleware: rmw_zenoh_cpp')
    found = sourced('./env.sh')
    router = zenoh.Config.from_file(found['ZENOH_ROUTER_CONFIG_URI'])
    assert router.get_json('listen/endpoints') == '["tcp/localhost:7447"]'
    assert found['RMW_IMPLEMENTATION'] == 'rmw_zenoh_cpp'
    assert 'ZENOH_CONFIG_OVERRIDE' not in found


def test_files_of_the_user_and_of_another_swarm_stay(capsys):
    Path('env.sh').write_text('mine')
    assert main(['init']) == main(['init', 'other.yaml']) == 0
    printed = capsys.readouterr().out
    assert 'source swarm.env.sh' in printed and 'source other.env.sh' in printed
    Path('swarm.env.fastdds.xml').write_text('mine')
    assert main(['init', '--env']) == 2
    assert Path('env.sh').read_text() == Path('swarm.env.fastdds.xml').read_text() == 'mine'


@pytest.mark.parametrize('options', [[], ['--network']])
def test_env_creates_no_swarm(options):
    assert main(['init', '--env', *options]) == 2
    assert not os.listdir()
