"""Robots on separate hosts with the settings of a swarm.yaml, and a packet capture."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
import json
from pathlib import Path
import socket
import threading
from typing import Any

from swarm_testing.namespaces import Hosts
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import RobotProcesses

_ETH_P_ALL = 3
_SO_RCVBUFFORCE = 33


def start_robot(
    processes: ProcessGroup,
    hosts: Hosts,
    host: int,
    folder: Path,
    robots: int,
    prefix: Sequence[str] = (),
    **network: Any,
) -> Process:
    """
    Start the consensus_node of robot_<host + 1> on a host.

    :param folder: directory for the files of all robots.
    :param prefix: words before the command.
    :param network: keys of the section `network`, besides `discovery: subnet` and `open`.
    """
    content = {
        'swarm': 'field',
        'robots': robots,
        'storage': {'folder': 'state'},
        'network': {'discovery': 'subnet', 'open': True, **network},
        'subjects': {'mode': {'level': 'committed'}},
    }
    robot = f'robot_{host + 1}'
    file = folder / f'{robot}.yaml'
    file.write_text(json.dumps(content))
    return RobotProcesses.from_file(processes, file).start(robot, hosts=hosts, wrapper=prefix)


@contextmanager
def captured(hosts: Hosts, host: int) -> Iterator[bytearray]:
    """Yield a buffer that collects every packet on a host's radio, in both directions."""
    with hosts.entered(host):
        tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(_ETH_P_ALL))
    tap.setsockopt(socket.SOL_SOCKET, _SO_RCVBUFFORCE, 1 << 26)
    tap.bind((hosts.INTERFACE, 0))
    tap.settimeout(0.1)
    packets, done = bytearray(), threading.Event()

    def read() -> None:
        while not done.is_set():
            with suppress(TimeoutError):
                packets.extend(tap.recv(1 << 16))

    reader = threading.Thread(target=read)
    reader.start()
    try:
        yield packets
    finally:
        done.set()
        reader.join()
        tap.close()
