"""Helpers for the tests of the metrics endpoint and of Prometheus."""

from __future__ import annotations

from contextlib import ExitStack, closing
from http.client import HTTPConnection
import random
import shutil
import socket
import subprocess

from prometheus_client.parser import text_string_to_metric_families
import pytest

from swarm_consensus.features.admin.metrics.cli.grafana import dashboard
from swarm_testing.patience import WAIT_S

needs_prometheus = pytest.mark.skipif(
    not (shutil.which('prometheus') and shutil.which('promtool')),
    reason='needs prometheus and promtool',
)


def free_ports(count: int = 1) -> int:
    """Return the first of some consecutive free TCP ports, below the ephemeral range."""
    while True:
        first = random.SystemRandom().randrange(20_000, 30_000)
        with ExitStack() as stack:
            try:
                for port in range(first, first + count):
                    stack.enter_context(socket.create_server(('127.0.0.1', port)))
            except OSError:
                continue
        return first


def get(port: int, path: str) -> tuple[int, str]:
    """Return the status and the text of a page on loopback."""
    with closing(HTTPConnection('127.0.0.1', port, WAIT_S)) as connection:
        connection.request('GET', path)
        response = connection.getresponse()
        return response.status, response.read().decode()


def samples(text: str) -> dict[str, float]:
    """Return the values of a page by `name` or `name{a,b}`, without prefix, swarm and robot."""
    found = {}
    for family in text_string_to_metric_families(text):
        for sample in family.samples:
            labels = [v for k, v in sorted(sample.labels.items()) if k not in ('swarm', 'robot')]
            name = sample.name.removeprefix('swarm_consensus_')
            found[name + (f'{{{",".join(labels)}}}' if labels else '')] = sample.value
    return found


def promtool(*arguments: object, text: str = '') -> None:
    """Assert that promtool accepts its input."""
    command = ['promtool', *map(str, arguments)]
    result = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def dashboard_queries(swarm: str) -> dict[str, str]:
    """Return the query of each panel, with Grafana's variables filled in."""
    return {
        panel['title']: target['expr'].replace('$swarm', swarm).replace('$__rate_interval', '1m')
        for panel in dashboard()['panels']
        for target in panel['targets']
    }
