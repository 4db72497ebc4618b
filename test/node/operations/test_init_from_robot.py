"""`swarm init --from-robot` against a stand-in robot, whose base may be a second computer."""

from __future__ import annotations

from collections.abc import Iterator
import os
from pathlib import Path
import sys

import pytest
from swarm_testing import vendor_robot
from swarm_testing.environment import UNWANTED
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces, another_machine, ip
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.processes import Process, ProcessGroup

from swarm_consensus.cli.main import main
from swarm_consensus.core.ros.host_addresses import interface_addresses
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.site.graph.map_file import read_map_cells

MAP = Path(__file__).resolve().parents[3] / 'worlds' / 'two_rooms' / 'map.yaml'
SWARM = [sys.executable, '-m', 'swarm_consensus.cli.main']
INIT = [*SWARM, 'init', 'depot', '--from-robot', '--timeout']
BASE = [sys.executable, vendor_robot.__file__, 'base']
NAV2 = [sys.executable, vendor_robot.__file__, 'nav2', str(MAP)]
FILE = 'depot/swarm.yaml'
DRIVES = 'drives at 0.2'


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.soak
def test_init_reads_a_robot_and_its_file_drives_the_base_through_the_gate(processes) -> None:
    too_early = processes.start([*INIT, '0.5'], 'init without a robot')
    assert too_early.wait() == 1
    assert 'no robot found' in too_early.output and not Path('depot').exists()

    base = processes.start(BASE, 'base')
    processes.start(NAV2, 'nav2').wait_for_output('has odometry')
    assert processes.start([*INIT, str(WAIT_S)], 'init').wait() == 0
    swarm = load_swarm(FILE)
    assert swarm.network.domain_id == int(os.environ['ROS_DOMAIN_ID'])
    assert swarm.topics == {'odom': {'name': vendor_robot.ODOM}}
    assert swarm.site['robot_radius'] == 0.175
    assert swarm.robot('tb4').worker == {'speed': 0.26, 'docking': 'nav2'}
    assert swarm.robot('tb4').gate == {'message': 'twist_stamped'}
    saved = read_map_cells(Path('depot/map.yaml'))
    original = read_map_cells(MAP)
    assert (saved.cells == original.cells).all()
    assert (saved.resolution_m, saved.origin) == (original.resolution_m, original.origin)

    # The link must stay on loopback in this test.
    text = Path(FILE).read_text().replace('discovery: subnet', 'link: private')
    Path(FILE).write_text(text + 'keys: {folder: keys}\n')
    processes.start([*SWARM, 'up', FILE], 'up')
    base.wait_for_output(DRIVES)


class CabledRobot:
    """Host 0 is a robot's computer, host 1 its base on `usb0`, and host 2 a laptop on the radio."""

    def __init__(self, processes: ProcessGroup, hosts: Namespaces, folder: Path) -> None:
        self._processes = processes
        self._hosts = hosts
        self._folder = folder
        computer, base, _ = hosts.names
        hosts.take_address(1)
        ip('-n', computer, 'link', 'add', 'usb0', 'type', 'veth', 'peer', 'usb0', 'netns', base)
        for name, address in ((computer, '192.168.186.3/24'), (base, '192.168.186.2/24')):
            ip('-n', name, 'address', 'add', address, 'dev', 'usb0')
            ip('-n', name, 'link', 'set', 'usb0', 'up')
        ip('-n', computer, 'route', 'add', 'default', 'dev', hosts.INTERFACE)
        # DDS ignores an interface that has no carrier yet.
        for host in (0, 1):
            with hosts.entered(host):
                wait_until(lambda: 'usb0' in interface_addresses())

    def start(self, host: int, command: list[str], name: str, **variables: str) -> Process:
        """Start a process with the network defaults of ROS, and the given variables."""
        environment = {key: text for key, text in os.environ.items() if key not in UNWANTED}
        # The hosts would share their memory.
        environment['FASTDDS_BUILTIN_TRANSPORTS'] = 'UDPv4'
        prefix = another_machine(self._folder) if host else []
        with self._hosts.entered(host):
            return self._processes.start(prefix + command, name, environment | variables)


@pytest.fixture
def robot(processes: ProcessGroup, tmp_path: Path) -> Iterator[CabledRobot]:
    with on_hosts(processes, Namespaces(3)) as hosts:
        yield CabledRobot(processes, hosts, tmp_path)


def after_env_script(name: str, network: str, command: list[str]) -> list[str]:
    """Return a command that runs after the script for a hand-written file."""
    Path(f'{name}.yaml').write_text(f'swarm: depot\nrobots: 1\nnetwork: {{{network}}}\n')
    assert main(['init', '--env', f'{name}.yaml']) == 0
    return ['bash', '-c', f'source {name}.env.sh && exec "$@"', 'bash', *command]


@pytest.mark.soak
def test_gate_reaches_a_base_on_usb0_only_with_the_interface_that_init_finds(robot) -> None:
    base = robot.start(1, BASE, 'base')
    robot.start(0, NAV2, 'nav2').wait_for_output('has odometry')
    assert robot.start(0, [*INIT, str(WAIT_S)], 'init').wait() == 0
    assert load_swarm(FILE).network.graph_interface == 'usb0'

    confined = Path('depot/confined.yaml')
    confined.write_text(Path(FILE).read_text().replace('graph_interface', '#'))
    up = robot.start(0, [*SWARM, 'up', str(confined)], 'up on loopback')
    robot.start(0, BASE, 'local base').wait_for_output(DRIVES)
    up.interrupt()
    assert 'drives' not in base.output

    robot.start(0, [*SWARM, 'up', FILE], 'up')
    base.wait_for_output(DRIVES)


def test_env_script_reaches_the_base_and_hides_the_robot(robot) -> None:
    robot.start(1, BASE, 'base')
    cut_off = robot.start(0, after_env_script('loopback', 'discovery: subnet', NAV2), 'loopback')
    cut_off.wait_for_output('started')
    cabled = after_env_script('cabled', 'discovery: subnet, graph_interface: usb0', NAV2)
    robot.start(0, cabled, 'cabled').wait_for_output('has odometry')
    robot.start(2, [*INIT, '5'], 'laptop').wait_for_output('no robot found')
    assert 'has odometry' not in cut_off.output
