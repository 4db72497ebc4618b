"""A swarm of two robots with its owner, and a host without a key; all in network namespaces."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
import json
import os
from pathlib import Path
import shutil
import signal
import subprocess
import sys
from typing import Any

import zstandard

from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.exposure import Exposure, exposure_of
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.admin.stations.identity import station_identity
from swarm_consensus.features.admin.stations.station_spec import compose_station
from swarm_testing import commands, zenoh_network
from swarm_testing.environment import UNWANTED
from swarm_testing.namespaces import Hosts
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import SUPPORT, RobotProcesses
from swarm_testing.visitors import SECRETS, STREAM, SUBJECT

# Hosts 0 and 1 are the robots.
LAPTOP, STRANGER, HOSTS = 2, 3, 4
DOMAIN = 42
# The name of the stranger's station; `make_certificates` makes a certificate for it.
STATION = 'laptop'
CLI = 'swarm_consensus.cli.main'
VISITORS = 'swarm_testing.visitors'
# Without these variables, only swarm.yaml configures a process.
_TEST_NETWORK = (*UNWANTED, 'CYCLONEDDS_URI', 'ROS_AUTOMATIC_DISCOVERY_RANGE')


def write_swarm(folder: Path, network: Mapping[str, Any], *, has_model: bool = False) -> Path:
    """Write the owner's swarm.yaml. With a model, robot_1 has a node with shared memory."""
    folder.mkdir(exist_ok=True)
    mean_colour_model(folder / 'mean.onnx', ['n', 3, 8, 8])
    model = {'subject': SUBJECT, 'model': 'mean.onnx', 'topic': 'image'}
    content = {
        'swarm': 'depot',
        'robots': [{'name': 'robot_1', 'inference': [model] * has_model}, {'name': 'robot_2'}],
        'network': {'domain_id': DOMAIN, **network},
        'consensus': {'memory': True},
        'subjects': {SUBJECT: {'labels': [SECRETS['label'], 'b', 'c']}, 'mode': {}},
        'streams': {STREAM: {'copies': 2, 'acks': 2}},
    }
    (folder / 'swarm.yaml').write_text(json.dumps(content))
    return folder / 'swarm.yaml'


def secrets_in(packets: Sequence[bytes]) -> set[str]:
    """Return the kinds of secrets that packets contain, in plain or compressed."""
    texts = list(packets)
    for packet in packets:
        for rest in packet.split(zstandard.FRAME_HEADER)[1:]:
            with suppress(zstandard.ZstdError):
                reader = zstandard.ZstdDecompressor().decompressobj()
                texts.append(reader.decompress(zstandard.FRAME_HEADER + rest))
    whole = b''.join(texts)
    return {kind for kind, secret in SECRETS.items() if secret.encode() in whole}


class VisitedSwarm:
    """
    Starts the programs of the owner and of the stranger.

    :param hosts: HOSTS hosts, with their context already entered.
    :param file: see `write_swarm`.
    """

    def __init__(self, hosts: Hosts, processes: ProcessGroup, file: Path) -> None:
        self.hosts = hosts
        self.file = file
        self.network = load_swarm(file).network
        self.exposure = exposure_of(self.network)
        self._processes = processes
        self._away = file.parent.with_name('stranger')
        self._away.mkdir()
        (self._away / 'machine-id').write_text(32 * 'a' + '\n')
        inherited = processes.environment or os.environ
        plain = {name: text for name, text in inherited.items() if name not in _TEST_NETWORK}
        processes.environment = plain | {'PYTHONPATH': str(SUPPORT), 'ROS_DOMAIN_ID': str(DOMAIN)}

    def start_robots(self) -> RobotProcesses:
        """Make the certificates as the manual does, and start the robots and a router."""
        folder = self.file.parent
        if self.network.certificates:
            certificates = zenoh_network.make_certificates(folder, self.hosts.address(LAPTOP))
            for suffix in ('.pem', '.key'):
                shutil.copy(certificates / f'laptop{suffix}', certificates / f'operator{suffix}')
            zenoh_network.make_certificates(self._away)
        if self.network.routers:
            directory = [str(folder)] if self.network.certificates else []
            self.start(LAPTOP, 'router', zenoh_network.__name__, 'router', *directory)
        robots = RobotProcesses.from_file(self._processes, self.file)
        for host, robot in enumerate(robots.names):
            if self.network.graph_interface:
                self.hosts.wire(host, '10.78.0.1')
            with self.hosts.entered(0 if self.exposure is Exposure.LOCAL else host):
                robots.start(robot)
        return robots

    def start_owner(self) -> Process:
        """Start the owner's program; on the laptop, unless the swarm is local."""
        if self.exposure is Exposure.LOCAL:
            return self.start(0, 'owner', VISITORS, 'owner')
        if self.network.link == 'shared':
            return self.start(
                LAPTOP, 'owner', VISITORS, 'owner', ROS_AUTOMATIC_DISCOVERY_RANGE='SUBNET'
            )
        self.start_station(LAPTOP, self.file, DOMAIN)
        return self.start(LAPTOP, 'owner', VISITORS, 'owner')

    def start_station(self, host: int, file: Path, domain: int) -> Process:
        """Start the node that `swarm station` would. Without that parent, it can be forked."""
        swarm = load_swarm(file, robots=[])
        name, _ = station_identity(swarm, STATION if host == STRANGER else '')
        folder = file.with_suffix('')
        folder.mkdir()
        (command,) = node_commands([compose_station(swarm, domain, name)], folder)
        label = f'station of {file.parent.name}/{file.name}'
        return self.start(host, label, *command.arguments[2:], **command.environment)

    def start(self, host: int, name: str, *words: str, **variables: str) -> Process:
        """Run a module on a host."""
        if host == STRANGER:
            words = ('swarm_testing.on_another_machine', str(self._away / 'machine-id'), *words)
            variables['XDG_STATE_HOME'] = str(self._away / 'state')
        environment = {**self._processes.environment, **variables}
        with self.hosts.entered(host):
            return self._processes.start([sys.executable, '-m', *words], name, environment)

    def file_without_keys(self) -> Path:
        """Return a file of the stranger that names the swarm's link, and needs no keys."""
        return self._strangers_file('open.yaml', open=True, link=self.network.link)

    def file_with_own_key(self) -> Path:
        """Return a file of the stranger with the swarm's public keys, and a key made by itself."""
        file = self._strangers_file('swarm.yaml')
        (self._away / 'keys').mkdir()
        shutil.copy(self.file.parent / 'keys' / 'public.yaml', self._away / 'keys')
        code, _, errors = commands.swarm('keys', str(file), '--own', STATION, '--role', 'operator')
        assert code == 0, errors
        return file

    def _strangers_file(self, name: str, **changes: object) -> Path:
        network = json.loads(self.file.read_text())['network'] | changes
        if self.exposure is Exposure.LOCAL:
            network |= {'discovery': 'subnet', 'static_peers': [self.hosts.address(0)]}
        file = self._away / name
        file.write_text(json.dumps({'swarm': 'depot', 'robots': 2, 'network': network}))
        return file

    def listening_addresses(self) -> set[str]:
        """Return the addresses of all sockets that receive on the host of robot_1."""
        with self.hosts.entered(0):
            sockets = subprocess.check_output(['ss', '-Hlntu'], text=True).splitlines()
        return {line.split()[4].rpartition(':')[0] for line in sockets}


def _proceed(owner: Process) -> None:
    """Let the owner take its next step."""
    os.kill(owner.pid, signal.SIGUSR1)


def store_secrets(owner: Process) -> None:
    """Let the owner store the secrets and stop the robots."""
    owner.wait_for_output('connected')
    _proceed(owner)
    owner.wait_for_output('stored')


def state_of(owner: Process) -> tuple[str, int]:
    """Return the stored data as the owner reads it now, and the number of active stops."""
    _proceed(owner)
    return owner.wait_for_output('state:'), int(owner.wait_for_output('stops:').split()[1])
