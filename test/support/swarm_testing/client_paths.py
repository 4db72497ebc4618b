"""Makes the Python clients of this process take one path: the local channel or the services."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from swarm_consensus.core.client.channels import Channels
from swarm_consensus.core.client.service_calls import ServiceCall
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.key_files import write_keys
from swarm_testing.mission_robots import PARAMETERS
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import SWARM, RobotProcesses

CHANNEL = 'channel'
SERVICES = 'services'
PATHS = (CHANNEL, SERVICES)


def start_channel_robot(processes: ProcessGroup, directory: Path) -> Process:
    """
    Start a swarm of one robot that has every service of the channel.

    :param directory: for its storage. Robots with the same parent directory have the same keys.
    """
    keys = directory.parent / 'keys'
    if not keys.exists():
        write_keys(keys, deal(SWARM, ['robot_1'], 0))
    parameters = {
        **PARAMETERS,
        # A lease that expires on busy cores would add events to the history.
        'mission_lease': 600.0,
        'streams': ['notes'],
        'event_streams': False,
        'memory': True,
        'keys_folder': str(keys),
        'storage_folder': str(directory),
    }
    robot = RobotProcesses(processes, 1, parameters).start('robot_1')
    robot.wait_for_output('in contact with a quorum')
    return robot


@contextmanager
def only_path(path: str) -> Iterator[set[str]]:
    """
    Keep the requests that have both paths on one, and fail if the other has served any.

    As outside the tests, an invalid request still gets its refusal from the service, and a stop
    takes the service while other calls are open.

    :returns: the names of the services that were answered on this path.
    """
    answered: dict[str, set[str]] = {CHANNEL: set(), SERVICES: set()}
    send_to_service = ServiceCall._send_to_service
    responded, service_answered = ServiceCall.on_channel_response, ServiceCall._on_service_response

    def wait_for_channel(call: ServiceCall[Any], *arguments: Any) -> Any:
        return send_to_service(call, *arguments) if call._encode_for_channel(1.0) is None else None

    def note_channel(call: ServiceCall[Any], robot: Any, item: bytes) -> None:
        answered[CHANNEL].add(call._routes.endpoint.service)
        responded(call, robot, item)

    def note_service(call: ServiceCall[Any], pending: Any) -> None:
        response, endpoint = pending.result(), call._routes.endpoint
        status = getattr(getattr(response, 'decision', response), 'status', None)
        if endpoint and (path == SERVICES or (status == Status.DECIDED and not endpoint.urgent)):
            answered[SERVICES].add(endpoint.service)
        service_answered(call, pending)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ServiceCall, 'on_channel_response', note_channel)
        patch.setattr(ServiceCall, '_on_service_response', note_service)
        if path == CHANNEL:
            patch.setattr(ServiceCall, '_send_to_service', wait_for_channel)
        else:
            patch.setattr(Channels, 'subscribe_to_offers', lambda _: None)
        yield answered[path]
    other = SERVICES if path == CHANNEL else CHANNEL
    assert not answered[other], f'{sorted(answered[other])} took the {other}, not the {path}'
