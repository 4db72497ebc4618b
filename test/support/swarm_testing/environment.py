"""
Environment variables for test processes: DDS on loopback, without the user's settings.

The same variables serve rclpy on Fast DDS and on Cyclone DDS, and the `cyclonedds` package.
"""

from __future__ import annotations

from collections.abc import Mapping
import os
from pathlib import Path

from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.settings.network_parameters import NetworkSettings

# The Linux loopback device has no multicast, so Cyclone must probe every participant index on the
# host, as Fast DDS does when discovery is limited to localhost.
CYCLONEDDS_URI = (
    '<CycloneDDS><Domain Id="any">'
    '<General><AllowMulticast>false</AllowMulticast>'
    '<Interfaces><NetworkInterface address="127.0.0.1"/></Interfaces></General>'
    '<Discovery><ParticipantIndex>auto</ParticipantIndex>'
    '<MaxAutoParticipantIndex>99</MaxAutoParticipantIndex>'
    '<Peers><Peer address="127.0.0.1"/></Peers></Discovery>'
    '</Domain></CycloneDDS>'
)


# Robot count of most tests; it gives the same discovery announcements as `swarm up`.
ROBOTS = 3


def loopback_variables(domain_id: int, folder: Path) -> dict[str, str]:
    """
    Return the variables that keep DDS on loopback and all files in one directory.

    UDP is used because Fast DDS leaks shared memory when a test kills a process with -9, and a
    process that later reuses the port may be unreachable for some peers.

    :param domain_id: ROS domain of the test.
    :param folder: the test's directory, in which the state and log directories are created.
    """
    network = NetworkSettings(domain_id, 'localhost', (), '', 'default', 'udp')
    return network_variables(network, folder, ROBOTS) | {
        'CYCLONEDDS_URI': CYCLONEDDS_URI,
        'XDG_STATE_HOME': str(folder / 'state'),
        'ROS_LOG_DIR': str(folder / 'log'),
        'PYTHONUNBUFFERED': '1',
    }


def network_variables(network: NetworkSettings, folder: Path, robots: int = 0) -> dict[str, str]:
    """
    Return the environment variables for the nodes of a swarm.

    :param folder: directory for the generated configuration files.
    :param robots: number of robots if the nodes communicate with other robots; otherwise 0.
    """
    variables = middleware.environment(network, robots)
    for name, text in middleware.files(network, robots=robots).items():
        path = folder / f'{name.lower()}.xml'
        path.write_text(text)
        variables[name] = str(path)
    return variables


# User settings that would affect discovery between the test processes.
UNWANTED = ('ROS_STATIC_PEERS', 'ROS_LOCALHOST_ONLY', *middleware.FASTDDS_PROFILES,
            'ROS_DISCOVERY_SERVER', 'ROS_NAMESPACE')  # fmt: skip


def process_environment(
    domain_id: int, folder: Path, base: Mapping[str, str] | None = None
) -> dict[str, str]:
    """
    Return the full environment of a child process on loopback.

    :param domain_id: ROS domain of the test.
    :param folder: the test's directory, in which the state and log directories are created.
    :param base: base environment; None uses that of this process.
    """
    environment = dict(os.environ if base is None else base)
    for name in UNWANTED:
        environment.pop(name, None)
    environment.update(loopback_variables(domain_id, folder))
    return environment


def without_bootstrap(base: Mapping[str, str] | None = None) -> dict[str, str]:
    """
    Return an environment for running Python from another virtual environment.

    The ROS wheels re-execute Python once with the library path of their environment and mark that
    in a variable. A child from another environment must not inherit either.

    :param base: base environment; None uses that of this process.
    """
    environment = dict(os.environ if base is None else base)
    for name in ('_ROS_WHEELS_BOOTSTRAP_COMPLETE', 'LD_LIBRARY_PATH', 'PYTHONPATH',
                 'AMENT_PREFIX_PATH', 'CMAKE_PREFIX_PATH', 'VIRTUAL_ENV'):  # fmt: skip
        environment.pop(name, None)
    return environment
