"""The ports of swarm.yaml, the HTTP server, and the verbs `check` and `monitoring`."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from http import HTTPStatus
import json
from pathlib import Path
import socket
import sys

import pytest
from swarm_testing.commands import swarm
from swarm_testing.monitoring import free_ports, get, needs_prometheus, promtool
import yaml

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.admin.metrics.checks import SCHEMA
from swarm_consensus.features.admin.metrics.cli.monitoring import RULES
from swarm_consensus.features.admin.metrics.listener import listen, robot_header
from swarm_consensus.features.admin.metrics.server import THREADS, EndpointServer
from swarm_consensus.features.admin.metrics.settings import MetricsSettings

# This loader keeps `0x40` as text.
SCENARIOS = yaml.BaseLoader(Path(__file__).with_name('alert_scenarios.yml').read_text()).get_data()


def written(folder: Path, text: str) -> str:
    path = folder / 'swarm.yaml'
    path.write_text(f'swarm: zoo\n{text}\n')
    return str(path)


@contextmanager
def serving(port: int, robot: str = 'robot_1') -> Iterator[list[Exception]]:
    errors: list[Exception] = []
    pages = {'/livez': lambda: (HTTPStatus.OK, 'ok\n'), '/broken': lambda: 1 / 0}
    listener = listen(MetricsSettings(metrics_port=port))
    server = EndpointServer(listener, pages, robot_header('zoo', robot), errors.append)
    try:
        yield errors
    finally:
        server.close()


@pytest.mark.parametrize(
    ('text', 'ports'),
    [
        ('robots: 2', [None, None]),
        ('robots: 3\nmetrics: {first_port: 9600}', [9600, 9601, 9602]),
        (
            'robots: [{name: a, consensus: {metrics_port: 0}}, b]\nmetrics: {first_port: 9600}',
            [0, 9601],
        ),
        ('robots: 2\nnetwork: {discovery: subnet}\nconsensus: {metrics_port: 9600}', [9600, 9600]),
    ],
)
def test_each_robot_gets_its_metrics_port(tmp_path, text, ports):
    specs = compose(load_swarm(written(tmp_path, text)))
    assert [spec.parameters.get('metrics_port') for spec in specs] == ports


@pytest.mark.parametrize(
    ('text', 'error'),
    [
        ('consensus: {metrics_port: 9600}', 'robot_1 and robot_2 run on one machine'),
        ('metrics: {first_port: 65535}', 'robot_2 would get port 65536'),
        ('metrics: {first_port: 9600, address: here}', "is 'here', must be an IP address"),
    ],
)
def test_check_rejects_invalid_metrics_settings(tmp_path, text, error):
    code, _, errors = swarm('check', written(tmp_path, f'robots: 2\n{text}'))
    assert code == 2
    assert error in errors


def test_check_names_a_port_in_use_unless_the_robot_itself_serves_it(tmp_path):
    port = free_ports()
    file = written(tmp_path, f'robots: 1\nmetrics: {{first_port: {port}}}')
    with serving(port):
        assert 'cannot listen' not in swarm('check', file)[2]
    with serving(port, 'another_robot'):
        code, _, errors = swarm('check', file)
    assert code == 0
    assert f'cannot listen on 127.0.0.1:{port}: another program uses this port' in errors


def test_check_reports_missing_prometheus_client(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, 'prometheus_client', None)
    file = written(tmp_path, f'robots: 1\nmetrics: {{first_port: {free_ports()}}}')
    assert install_command('prometheus-client') in swarm('check', file)[2]


def test_server_survives_bad_requests_and_handler_errors():
    port = free_ports()
    with serving(port) as errors:
        for request in (b'', b'\xff\x00 nonsense\r\n\r\n', b'GET /' + 70_000 * b'a') * THREADS:
            with socket.create_connection(('127.0.0.1', port)) as client:
                client.sendall(request)
        assert get(port, '/broken')[0] == 500
        assert [type(each) for each in errors] == [ZeroDivisionError]
        assert get(port, '/') == (404, 'no such page; there are /livez, /broken\n')
        with socket.create_connection(('127.0.0.1', port)):
            assert get(port, '/livez?verbose') == (200, 'ok\n')


def test_monitoring_writes_the_targets_and_keeps_edited_files(tmp_path):
    text = """
robots: [{name: a, consensus: {metrics_address: '::1'}}, {name: b}]
metrics: {first_port: 9600, address: 0.0.0.0}
"""
    folder = tmp_path / 'out'
    command = ('monitoring', written(tmp_path, text), '-o', str(folder))
    code, _, errors = swarm(*command)
    assert (code, folder.exists()) == (2, False)
    assert 'where Prometheus finds b;' in errors
    written(tmp_path, text.replace('name: b', 'name: b, host: localhost'))
    assert swarm(*command)[0] == swarm(*command)[0] == 0
    (job,) = yaml.safe_load((folder / 'prometheus.yml').read_text())['scrape_configs']
    assert job['static_configs'] == [
        {'targets': ['[::1]:9600'], 'labels': {'swarm': 'zoo', 'robot': 'a'}},
        {'targets': ['localhost:9601'], 'labels': {'swarm': 'zoo', 'robot': 'b'}},
    ]
    assert json.loads((folder / 'dashboard.json').read_text())['panels']
    (folder / 'alerts.yml').write_text('edited')
    assert swarm(*command)[0] == 2
    assert (folder / 'alerts.yml').read_text() == 'edited'
    assert swarm(*command, '--force')[0] == 0


@pytest.mark.parametrize(('address', 'is_open'), [('', False), (', address: 0.0.0.0', True)])
def test_check_says_whether_the_network_can_read_the_metrics(tmp_path, address, is_open):
    file = written(tmp_path, f'robots: 2\nmetrics: {{first_port: 9600{address}}}')
    lines = SCHEMA.summary(load_swarm(file))
    assert any('everybody on the network can read' in line for line in lines) is is_open


def test_monitoring_says_how_to_enable_the_endpoints(tmp_path):
    code, _, errors = swarm('monitoring', written(tmp_path, 'robots: 2'), '-o', str(tmp_path))
    assert code == 2
    assert 'first_port' in errors


def rule_tests() -> list[dict]:
    """Return the scenarios as tests for promtool, each of which names all alerts that fire."""
    found = []
    for name, scenario in SCENARIOS.items():
        series = scenario['series'].items()
        alerts = [{'labels': f'{{alertname="{x}"}}', 'value': 1} for x in scenario['alerts']]
        query = 'group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1h]))'
        found.append(
            {
                'name': name,
                'interval': '10s',
                'input_series': [{'series': labelled(k), 'values': v} for k, v in series],
                'promql_expr_test': [
                    {'expr': query, 'eval_time': scenario['until'], 'exp_samples': alerts}
                ],
            }
        )
    return found


def labelled(short: str) -> str:
    """Expand `metric robot label="value"`."""
    metric, robot, *labels = short.split()
    name = metric if metric == 'up' else f'swarm_consensus_{metric}'
    labels += ['job="swarm_consensus"', 'swarm="zoo"', f'robot="{robot}"']
    return f'{name}{{{",".join(labels)}}}'


@needs_prometheus
def test_promtool_accepts_the_files_and_each_alert_fires_in_its_scenario(tmp_path):
    file = written(tmp_path, 'robots: 3\nmetrics: {first_port: 9600}')
    assert swarm('monitoring', file, '-o', str(tmp_path))[0] == 0
    promtool('check', 'config', tmp_path / 'prometheus.yml')
    promtool('check', 'rules', tmp_path / 'alerts.yml')
    tests = {'rule_files': ['alerts.yml'], 'evaluation_interval': '10s', 'tests': rule_tests()}
    (tmp_path / 'tests.yml').write_text(yaml.safe_dump(tests))
    promtool('test', 'rules', tmp_path / 'tests.yml')


def test_every_alert_has_a_scenario():
    (group,) = yaml.safe_load(RULES.read_text())['groups']
    covered = {alert for each in SCENARIOS.values() for alert in each['alerts']}
    assert covered == {rule['alert'] for rule in group['rules']}
