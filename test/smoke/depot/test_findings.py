"""Findings: a failure stays visible on every robot until a person acknowledges it."""

from __future__ import annotations

from swarm_testing.monitoring import get
from swarm_testing.polling import wait_until
from swarm_testing.smoke_swarms import run_command


def test_a_failed_mission_is_reported_until_it_is_acknowledged(metrics_port):
    def reports_failure(port: int) -> bool:
        return 'mission-failed' in get(port, '/metrics')[1]

    ports = range(metrics_port, metrics_port + 3)
    run_command('swarm missions begin doomed ten_steps {} --robot robot_1')
    assert 'KeyError' in run_command('swarm missions wait doomed --robot robot_1', 1)
    wait_until(lambda: all(map(reports_failure, ports)))
    run_command('swarm acknowledge mission-failed --robot robot_1')
    wait_until(lambda: not any(map(reports_failure, ports)))
    assert 'no finding' in run_command('swarm acknowledge mission-failed --robot robot_1', 1)
