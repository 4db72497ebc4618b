"""The endpoints of real robots, alone and under a real Prometheus."""

from __future__ import annotations

import json
import socket
from urllib.parse import urlencode

from lifecycle_msgs.msg import Transition
import pytest
from swarm_testing import hanging_node
from swarm_testing.commands import swarm
from swarm_testing.monitoring import (
    dashboard_queries,
    free_ports,
    get,
    needs_prometheus,
    promtool,
    samples,
)
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import IN_CONTACT, RobotProcesses
from swarm_testing.swarm_probe import DECIDED, SwarmProbe

NODE = '/robot_1/consensus_node'


def scrape(port: int) -> dict[str, float]:
    return samples(get(port, '/metrics')[1])


def test_robot_runs_with_metrics_port_in_use_and_binds_it_once_free(processes):
    port = free_ports()
    robots = RobotProcesses(processes, 1, {'metrics_port': port})
    with SwarmProbe(robots.names) as probe:
        with socket.create_server(('127.0.0.1', port)):
            robot = robots.start('robot_1')
            robot.wait_for_output(f'cannot listen on 127.0.0.1:{port}: another program uses')
            probe.wait_until_ready()
            assert probe.proposed(probe.propose('robot_1', 'map', 'm1')).status == DECIDED
            probe.wait_for(lambda: 'robot_1' in probe.diagnostics)
            probe.wait_for(lambda: 'cannot listen' in probe.diagnostics['robot_1'].message)
        robot.wait_for_output(f'serving metrics at http://127.0.0.1:{port}/metrics')
        assert get(port, '/healthz') == (200, 'ok\n')
        wait_until(lambda: 'no-metrics' not in get(port, '/metrics')[1])
        assert scrape(port)['disk_write_duration_seconds_count'] > 0

        assert probe.change_state(NODE, Transition.TRANSITION_DEACTIVATE)
        assert get(port, '/healthz') == (503, 'the node is inactive\n')
        assert get(port, '/livez')[0] == 200
        assert 'has_quorum' not in scrape(port)

        # The robot publishes the decisions of its log again, which are no new ones.
        assert probe.change_state(NODE, Transition.TRANSITION_ACTIVATE)
        wait_until(lambda: get(port, '/healthz')[0] == 200)
        assert probe.proposed(probe.propose('robot_1', 'goal', 'g1')).status == DECIDED
        wait_until(lambda: scrape(port)['decisions_total{committed,decided}'] >= 2)
        assert scrape(port)['decisions_total{committed,decided}'] == 2

        assert probe.change_state(NODE, Transition.TRANSITION_DEACTIVATE)
        assert probe.change_state(NODE, Transition.TRANSITION_CLEANUP)
        socket.create_server(('127.0.0.1', port)).close()


def test_robot_runs_without_prometheus_client_installed(processes, tmp_path):
    (tmp_path / 'prometheus_client.py').write_text('raise ModuleNotFoundError("not installed")')
    path = f'{tmp_path}:{processes.environment.get("PYTHONPATH", "")}'
    robots = RobotProcesses(processes, 1, {'name_probe': 0.0})
    robot = robots.start('robot_1', {'metrics_port': free_ports()}, {'PYTHONPATH': path})
    robot.wait_for_output('pip install prometheus-client')
    robot.wait_for_output(IN_CONTACT)


def test_liveness_probe_fails_when_the_loop_hangs_in_a_write(processes, tmp_path):
    port, hang = free_ports(), tmp_path / 'hang'
    robots = RobotProcesses(processes, 1, {'metrics_port': port})
    robots.start('robot_1', environment={'HANG_FILE': str(hang)}, module=hanging_node.__name__)
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        hang.touch()
        proposal = probe.propose('robot_1', 'map', 'm1')
        wait_until(lambda: 'a disk write is under way' in get(port, '/livez')[1])
        status, reason = get(port, '/healthz')
        assert (status, reason.partition(':')[0]) == (503, 'the loop is stuck')
        assert 'has_quorum' not in scrape(port)
        hang.unlink()
        probe.proposed(proposal)
        wait_until(lambda: get(port, '/healthz')[0] == 200)


@needs_prometheus
@pytest.mark.soak
def test_prometheus_alerts_on_quorum_loss_but_not_on_leader_transfer(processes, tmp_path):
    web = free_ports(4)
    content = f"""
swarm: zoo
robots: [{{name: robot_1, consensus: {{priority: 5}}}}, robot_2, robot_3]
consensus: {{election_ticks: 100}}
metrics: {{first_port: {web + 1}}}
"""
    robots = RobotProcesses.from_text(processes, tmp_path, content)
    robots.start_all()
    robots.wait_for_quorum()
    assert swarm('monitoring', str(tmp_path / 'swarm.yaml'), '-o', str(tmp_path))[0] == 0
    processes.start(
        [
            'prometheus',
            f'--config.file={tmp_path / "prometheus.yml"}',
            f'--storage.tsdb.path={tmp_path / "data"}',
            f'--web.listen-address=127.0.0.1:{web}',
        ],
        'prometheus',
    ).wait_for_output('Server is ready')

    def query(expression: str) -> list[dict]:
        status, text = get(web, f'/api/v1/query?{urlencode({"query": expression})}')
        assert status == 200, text
        return json.loads(text)['data']['result']

    def firing(window: str) -> set[str]:
        found = query(f'max_over_time(ALERTS{{alertstate="firing"}}[{window}])')
        return {each['metric']['alertname'] for each in found}

    def leads(robot: str) -> bool:
        return bool(query(f'swarm_consensus_is_leader{{robot="{robot}"}} == 1'))

    wait_until(lambda: query('sum(swarm_consensus_healthy) == 3') and leads('robot_1'))
    queries = dashboard_queries('zoo')
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        assert probe.proposed(probe.propose('robot_1', 'map', 'm1')).status == DECIDED
    promtool('check', 'metrics', text=get(web + 1, '/metrics')[1])
    # This panel is empty until a voter is missing.
    findings = queries.pop('Findings')
    # This swarm has no routes.
    del queries['Waiting for right of way']
    wait_until(lambda: all(map(query, queries.values())))
    logged = {robot: len(robots[robot].output) for robot in robots.names}

    # A transfer on request, the handover back by priority, and a clean shutdown of the leader.
    assert swarm('transfer', 'robot_2', '--robot', 'robot_3', '--timeout', '60')[0] == 0
    wait_until(lambda: scrape(web + 1)['is_leader'])
    assert robots['robot_1'].interrupt() == 0
    wait_until(lambda: query('swarm_consensus_peer_left{peer="robot_1"}'))
    wait_until(lambda: leads('robot_2') or leads('robot_3'))
    wait_until(lambda: query(findings) and not query('ALERTS{alertname!="SwarmWarning"}'))
    assert not firing('1h')
    for number, robot in enumerate(robots.names, 1):
        assert '[WARN]' not in robots[robot].output[logged[robot] :]
        assert number == 1 or scrape(web + number)['quorum_losses_total'] == 0

    robots.kill(['robot_2'])
    robots['robot_3'].wait_for_output('no quorum: 2 of 3 voters')
    wait_until(lambda: 'SwarmNoQuorum' in firing('1m'))
    status, reason = get(web + 3, '/healthz')
    assert status == 503
    assert '[no-quorum] no quorum: 1 of 3 robots heard' in reason
    assert get(web + 3, '/livez')[0] == 200

    swarm('stop', '--robot', 'robot_3', '--timeout', '1')
    wait_until(lambda: 'SwarmStopped' in firing('1m'))
