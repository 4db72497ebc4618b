"""`swarm up` with real nodes: readiness, restarts, single robots, errors and cleanup."""

from __future__ import annotations

from contextlib import suppress
import os
from pathlib import Path
import re
import signal
import sys

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.processes import Process, ProcessGroup

from swarm_consensus.core.ros.processes.middleware import FASTDDS_PROFILES

FILE = """\
swarm: up
robots: [alpha, beta, gamma]
storage: {folder: state}
network: {transport: udp}
consensus: {name_probe: 0.2}
subjects:
  sign: {labels: [stop, go]}
"""


@pytest.fixture
def swarm_file(tmp_path: Path) -> Path:
    path = tmp_path / 'swarm.yaml'
    path.write_text(FILE)
    return path


def up(processes: ProcessGroup, file: Path, *arguments: str) -> Process:
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'up', str(file), *arguments]
    # Use a long stop timeout, because tests count the nodes that exit on their own.
    return processes.start([*command, '--stop-timeout', str(WAIT_S)], name='swarm up')


def pids(process: Process) -> list[int]:
    """Return the process IDs of all nodes started so far, in order."""
    return [int(pid) for pid in re.findall(r'started, process (\d+)', process.output)]


def alive(pid: int) -> bool:
    """Return whether a process is running; a zombie does not count."""
    try:
        stat = Path(f'/proc/{pid}/stat').read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False
    return stat.rpartition(')')[2].split()[0] not in 'ZX'


def children(parent: int) -> set[int]:
    found = set()
    for stat in Path('/proc').glob('[0-9]*/stat'):
        with suppress(FileNotFoundError, ProcessLookupError):
            if int(stat.read_text().rpartition(')')[2].split()[1]) == parent:
                found.add(int(stat.parent.name))
    return found


def test_up_gets_ready_restarts_killed_nodes_and_exits_on_ctrl_c(
    processes: ProcessGroup, swarm_file: Path
) -> None:
    swarm = up(processes, swarm_file)
    assert re.search(
        r'3 of 3 robots, (alpha|beta|gamma) leads', swarm.wait_for_output('ready after')
    )
    # A log line names its node only once, in the prefix.
    assert re.fullmatch(
        r'\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} '
        r'(alpha|beta|gamma)/consensus_node +\| \[INFO\] in contact with a quorum',
        swarm.wait_for_output('in contact with a quorum'),
    )
    first = pids(swarm)
    assert len(first) == 3
    second = up(processes, swarm_file, '--robots', 'alpha,gamma')
    assert second.wait(WAIT_S) == 1
    assert f'alpha, gamma of swarm up run here already, started by process {swarm.pid} ' in (
        second.output
    )
    assert not pids(second)
    os.kill(first[0], signal.SIGKILL)
    died = 'alpha/consensus_node died (SIGKILL); restart in 0.5 s'
    swarm.wait_for_output(died)
    back = re.compile(r'alpha/consensus_node +\| \[INFO\] in contact with a quorum')
    # Search only after the kill: on a busy machine, it may have lost and regained contact earlier.
    wait_until(lambda: back.search(swarm.output.partition(died)[2]))
    assert len(pids(swarm)) == 4
    assert swarm.interrupt() == 0
    assert swarm.output.count('/consensus_node ended (exit code 0)') == 3
    assert 'all ended' in swarm.output
    assert not any(alive(pid) for pid in pids(swarm))


def test_by_default_up_loads_no_ros_and_robots_stay_on_their_host_without_shared_memory(
    processes: ProcessGroup, swarm_file: Path
) -> None:
    """Shared memory is off by default, since a killed process can make senders spin forever."""
    swarm_file.write_text(FILE.replace('network: {transport: udp}\n', ''))
    assert processes.environment is not None
    processes.environment = {
        name: text
        for name, text in processes.environment.items()
        if name not in (*FASTDDS_PROFILES, 'ROS_AUTOMATIC_DISCOVERY_RANGE')
    }
    # With `-m`, the test would fork it from a process that has imported ROS.
    program = 'import sys; from swarm_consensus.cli.main import main; sys.exit(main())'
    words = ['up', str(swarm_file), '--stop-timeout', str(WAIT_S)]
    swarm = processes.start([sys.executable, '-c', program, *words], name='swarm up')
    assert '3 of 3 robots' in swarm.wait_for_output('ready after')
    # Only short-lived child processes load ROS and the settings.
    assert not re.findall('librcl|numpy|yaml', Path(f'/proc/{swarm.pid}/maps').read_text())
    wait_until(lambda: children(swarm.pid) == set(pids(swarm)))
    for pid in pids(swarm):
        assert '/dev/shm/fast' not in Path(f'/proc/{pid}/maps').read_text()
        sockets = {os.readlink(each) for each in Path(f'/proc/{pid}/fd').glob('*') if each.exists()}
        table = [line.split() for line in Path(f'/proc/{pid}/net/udp').read_text().splitlines()]
        ports = {int(row[1][-4:], 16) for row in table[1:] if f'socket:[{row[9]}]' in sockets}
        # The nodes do not open the RTPS multicast discovery port.
        assert ports and 7400 + 250 * int(processes.environment['ROS_DOMAIN_ID']) not in ports
    assert swarm.interrupt() == 0


def test_up_exits_cleanly_on_sigterm(processes: ProcessGroup, swarm_file: Path) -> None:
    swarm = up(processes, swarm_file, '--ready-timeout', '0')
    wait_until(lambda: len(pids(swarm)) == 3)
    os.kill(swarm.pid, signal.SIGTERM)
    assert swarm.wait(WAIT_S) == 0
    assert not any(alive(pid) for pid in pids(swarm))


@pytest.mark.skipif(sys.platform != 'linux', reason='PR_SET_PDEATHSIG is of Linux')
def test_no_node_outlives_a_killed_swarm_up(processes: ProcessGroup, swarm_file: Path) -> None:
    swarm = up(processes, swarm_file, '--ready-timeout', '0')
    wait_until(lambda: len(pids(swarm)) == 3)
    swarm.kill()
    wait_until(lambda: not any(alive(pid) for pid in pids(swarm)))


@pytest.mark.soak
def test_up_runs_one_selected_robot_and_reports_no_leader_yet(
    processes: ProcessGroup, swarm_file: Path
) -> None:
    swarm = up(processes, swarm_file, '--robots', 'beta', '--ready-timeout', '12')
    swarm.wait_for_output('no leader yet: 1 of 1 robots heard')
    assert swarm.interrupt() == 0
    assert len(pids(swarm)) == 1
    assert 'alpha/' not in swarm.output


def test_up_without_respawn_exits_with_an_error_when_all_nodes_are_dead(
    processes: ProcessGroup, swarm_file: Path
) -> None:
    swarm = up(processes, swarm_file, '--robots', 'beta', '--no-respawn', '--ready-timeout', '0')
    wait_until(lambda: len(pids(swarm)) == 1)
    os.kill(pids(swarm)[0], signal.SIGKILL)
    swarm.wait_for_output('beta/consensus_node died (SIGKILL); not restarted')
    assert swarm.wait(WAIT_S) == 1
    assert 'nothing is left to run' in swarm.output


def test_up_abandons_a_misconfigured_node_and_keeps_the_others_running(
    processes: ProcessGroup, swarm_file: Path, tmp_path: Path
) -> None:
    (tmp_path / 'model.onnx').write_text('no model')
    alone = FILE.replace('[alpha, beta, gamma]', '[beta]')
    swarm_file.write_text(alone + 'inference: [{subject: sign, model: model.onnx}]\n')
    swarm = up(processes, swarm_file)
    line = swarm.wait_for_output('beta/inference_node not restarted')
    assert 'fix its configuration: cannot start: ' in line
    assert 'model.onnx' in line
    swarm.wait_for_output('not ready: beta/inference_node has ended')
    assert 'ready after' not in swarm.output
    assert swarm.interrupt() == 1
    assert swarm.output.count('inference_node started') == 1
    assert swarm.output.count('consensus_node ended (exit code 0)') == 1


def test_up_rejects_an_invalid_swarm_file_before_starting_nodes(
    processes: ProcessGroup, swarm_file: Path
) -> None:
    swarm_file.write_text(FILE.replace('transport', 'trasport'))
    swarm = up(processes, swarm_file)
    assert swarm.wait(WAIT_S) == 2
    assert swarm.output == f'{swarm_file}:4: network.trasport: unknown key; ' + (
        'did you mean "transport"?'
    )


def test_domain_id_in_the_swarm_file_overrides_the_environment(
    processes: ProcessGroup, swarm_file: Path, domain_id: int
) -> None:
    """The listener of `swarm up` must follow its nodes into the domain of the file."""
    assert processes.environment is not None
    elsewhere = {**processes.environment, 'ROS_DOMAIN_ID': '0'}
    one_robot = FILE.replace('[alpha, beta, gamma]', '[beta]')
    swarm_file.write_text(one_robot.replace('{transport', f'{{domain_id: {domain_id}, transport'))
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'up', str(swarm_file)]
    swarm = processes.start(command, name='swarm up', environment=elsewhere)
    swarm.wait_for_output('ready after')
    assert swarm.interrupt() == 0
