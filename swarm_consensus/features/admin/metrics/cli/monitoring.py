"""Write the Prometheus configuration, alert rules and Grafana dashboard of a swarm.yaml."""

from __future__ import annotations

import argparse
from pathlib import Path
import sys

import yaml

from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.settings.problems import SwarmFileError, listed
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.admin.metrics.checks import endpoint_of
from swarm_consensus.features.admin.metrics.cli.grafana import dashboard
from swarm_consensus.features.admin.metrics.listener import host_and_port, parse_address

GROUP = 'watch'
MANUAL = 'monitoring.md'
RULES = Path(__file__).with_name('alerts.yml')


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('file', type=file_name, help='path of the swarm.yaml')
    parser.add_argument(
        '-o',
        '--output',
        type=Path,
        default=Path('monitoring'),
        metavar='DIRECTORY',
        help='where to write the files (default: monitoring)',
    )
    parser.add_argument('--force', action='store_true', help='replace files that differ')


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    folder = arguments.output
    try:
        # The robots' models need not be present on this machine.
        swarm = load_swarm(arguments.file, robots=[])
        texts = {
            folder / 'prometheus.yml': _configuration(swarm),
            folder / RULES.name: RULES.read_text(encoding='utf-8'),
            folder / 'dashboard.json': json_text(dashboard(), indent=2) + '\n',
        }
        for path, text in texts.items():
            if not arguments.force and path.exists() and path.read_bytes() != text.encode():
                raise ValueError(f'{path} exists and differs; --force replaces it')
        folder.mkdir(parents=True, exist_ok=True)
        for path, text in texts.items():
            path.write_text(text, encoding='utf-8')
    except (SwarmFileError, OSError, ValueError) as error:
        print(error, file=sys.stderr)
        return 2
    print(f'wrote {", ".join(map(str, texts))}')
    return 0


def _configuration(swarm: Swarm) -> str:
    """
    Return prometheus.yml.

    :raises ValueError: there is no endpoint, or the host of a robot is unknown.
    """
    targets, missing = [], []
    for robot in swarm.robots:
        endpoint = endpoint_of(swarm, robot)
        if not endpoint.metrics_port:
            continue
        host = endpoint.metrics_address
        if parse_address(host).is_unspecified:
            host = robot.host
            missing += [] if host else [robot.name]
        targets.append(
            {
                'targets': [host_and_port(host, endpoint.metrics_port)],
                'labels': {'swarm': swarm.name, 'robot': robot.name},
            }
        )
    if not targets:
        raise ValueError(f'{swarm.file.name} has no endpoint; add `metrics: {{first_port: 9600}}`')
    if missing:
        raise ValueError(
            f'{swarm.file.name} does not say where Prometheus finds {listed(missing)}; give each a '
            f'host, as in `robots: [{{name: {missing[0]}, host: 192.168.1.11}}]`'
        )
    configuration = {
        'global': {'scrape_interval': '5s', 'evaluation_interval': '5s'},
        'rule_files': [RULES.name],
        # The labels of a target name the robot in `up`. In all other metrics its own labels win.
        'scrape_configs': [
            {'job_name': 'swarm_consensus', 'honor_labels': True, 'static_configs': targets}
        ],
    }
    return yaml.safe_dump(configuration, sort_keys=False, default_flow_style=None)
