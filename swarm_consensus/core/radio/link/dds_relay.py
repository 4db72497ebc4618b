"""
The process that holds the DDS participant of the private link (see dds_link.py).

It reads its settings from stdin, and passes serialized frames between DDS and the sockets that its
arguments name. It prints `READY`, warnings, or why it ends, and ends when its parent closes the
first socket.
"""

from __future__ import annotations

from contextlib import closing, suppress
from dataclasses import replace
import os
from pathlib import Path
import signal
import socket
import sys
import tempfile
import threading
import time
import traceback

import msgspec
from rclpy.context import Context
from rclpy.impl.implementation_singleton import rclpy_implementation as _rclpy

from swarm_consensus.core.ros.patches.interface_imports import (
    import_type_support_alone,
    import_types_on_use,
)

# This must run before the modules below import their message types.
import_types_on_use()
# ruff: noqa: E402

from swarm_consensus.core.radio.link.dds_topics import DdsTopics
from swarm_consensus.core.radio.link.relay_protocol import (
    EXIT_NEW_ADDRESS,
    READY,
    SEPARATOR,
    WARNING,
    message_bytes_max,
    queue_of,
)
from swarm_consensus.core.radio.link.settings import LinkSettings
from swarm_consensus.core.ros.host_addresses import (
    LOOK_S,
    cyclone_with_loopback,
    distinguish_host,
    host_addresses,
    reaches_other_hosts,
)
from swarm_consensus.core.ros.patches.dds_writes import retry_writes
from swarm_consensus.core.ros.patches.loopback_sockets import bind_sockets_of_new_nodes
from swarm_consensus.core.ros.processes import cyclone, middleware
from swarm_consensus.core.ros.processes.domains import link_domain
from swarm_consensus.core.ros.processes.named_peers import resolved_peers
from swarm_consensus.core.ros.processes.parameter_file import tool_environment
from swarm_consensus.core.ros.processes.progress import PROGRESS
from swarm_consensus.core.ros.processes.watchdog_timer import WatchdogTimer
from swarm_consensus.core.settings.network_parameters import NetworkSettings

# Interval at which a listener looks for new topics.
_FOLLOW_S = 0.25
_END_S = 10
# Environment variables that configure the robot's graph; the link must not inherit them.
_GRAPH_VARIABLES = (
    *middleware.FASTDDS_PROFILES,
    'FASTDDS_BUILTIN_TRANSPORTS',
    'CYCLONEDDS_URI',
    'ROS_DISCOVERY_SERVER',
    'ROS_STATIC_PEERS',
)


def _dds_network(network: NetworkSettings) -> NetworkSettings:
    """Return the settings of a graph that has the reach of the link."""
    return replace(
        network,
        link='shared',
        graph_interface='',
        domain_id=link_domain(network),
        transport='udp',
        middleware='rmw_fastrtps_cpp'
        if middleware.in_use(network) == 'rmw_zenoh_cpp'
        else network.middleware,
    )


def _create_participant(settings: LinkSettings, context: Context) -> DdsTopics:
    """Create the participant."""
    for name in _GRAPH_VARIABLES:
        os.environ.pop(name, None)
    with tempfile.TemporaryDirectory(prefix='swarm_link_') as folder:
        # Fast DDS would also load a profile from the working directory.
        os.chdir(folder)
        robots = max(len(settings.robots), 1)
        network = _dds_network(settings.network)
        os.environ |= tool_environment(network, Path(folder), hears_itself=False, robots=robots)
        distinguish_host()
        if cyclone.is_on_loopback():
            bind_sockets_of_new_nodes()
        with cyclone_with_loopback(), resolved_peers():
            context.init(args=[], initialize_logging=False)
            topics = DdsTopics(context, settings)
        os.chdir('/')
    return topics


def _publish_frames(
    topics: DdsTopics, outgoing: socket.socket, size: int, closed: threading.Event
) -> None:
    """Publish the parent's frames until it closes the socket."""
    buffer = memoryview(bytearray(size))
    prune_at_s = 0.0
    reported = ''
    busy_since_s: float | None = None
    try:
        with PROGRESS.watching('sending', lambda: busy_since_s):
            while count := outgoing.recv_into(buffer):
                busy_since_s = time.monotonic()
                receiver, _, data = bytes(buffer[:count]).partition(SEPARATOR)
                topics.send(receiver.decode(), data)
                if busy_since_s >= prune_at_s:
                    prune_at_s = busy_since_s + LOOK_S
                    topics.prune()
                if topics.marker.problem != reported:
                    reported = topics.marker.problem
                    print(WARNING + reported, flush=True)
                busy_since_s = None
    except Exception:  # noqa: BLE001 -- a relay that only receives must not stay
        traceback.print_exc()
        os._exit(1)
    # A relay that hangs in DDS must not outlive its parent.
    signal.alarm(_END_S)
    closed.set()
    topics.wake()


def _forward_received_frames(
    topics: DdsTopics, queues: list[socket.socket], known: frozenset[str], closed: threading.Event
) -> frozenset[str]:
    """
    Pass frames to the parent until it closes the link, or DDS must read the addresses again.

    :param known: the addresses of this host that DDS has read.
    :returns: the new addresses, if they are the reason.
    """
    watches = reaches_other_hosts()
    heard_at_s = time.monotonic()
    follow_at_s = heard_at_s
    address_check_at_s = heard_at_s
    seen = known
    with PROGRESS.watching('receiving', lambda: follow_at_s):
        while not closed.is_set():
            for data in topics.receive(_FOLLOW_S):
                heard_at_s = time.monotonic()
                # A full queue, or a frame larger than any valid one, is a loss like any other.
                with suppress(OSError):
                    queues[queue_of(data)].send(data, socket.MSG_DONTWAIT)
            now_s = time.monotonic()
            if now_s >= follow_at_s:
                follow_at_s = now_s + _FOLLOW_S
                topics.subscribe_new_topics()
            if watches and now_s >= address_check_at_s:
                address_check_at_s = now_s + LOOK_S
                # A DHCP client may still change the address, so it must be seen twice.
                before = seen
                seen = host_addresses()
                # A further address does not interrupt a link that works. Otherwise frames prove
                # nothing, because they may come from this host.
                works = bool(known) and known <= seen and now_s - heard_at_s < LOOK_S
                if seen == before and seen - known and not works:
                    return seen - known
    return frozenset()


def main() -> int:
    """Run the relay; returns the exit code."""
    # The parent still sends its last frames after a signal to all processes of a service.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    PROGRESS.connect()
    settings = msgspec.json.decode(sys.stdin.buffer.read(), type=LinkSettings)
    outgoing, *queues = (socket.socket(fileno=int(each)) for each in sys.argv[1:])
    import_type_support_alone()
    retry_writes()
    known = host_addresses()
    context = Context()
    try:
        topics = _create_participant(settings, context)
    except (_rclpy.RCLError, OSError) as error:
        print(*str(error).partition(', at ')[0].split(), flush=True)
        return 1
    # If the parent has ended meanwhile, its closed sockets end this process below.
    with suppress(BrokenPipeError):
        os.write(sys.stdout.fileno(), f'{READY}\n'.encode())
    closed = threading.Event()
    arguments = topics, outgoing, message_bytes_max(settings.frame_bytes_max), closed
    threading.Thread(target=_publish_frames, args=arguments, daemon=True).start()
    with closing(WatchdogTimer([PROGRESS] if PROGRESS.timeout_s else [])):
        new = _forward_received_frames(topics, queues, known, closed)
    if new:
        print(f'this host has gained the address {", ".join(sorted(new))}', flush=True)
        # The sending thread still uses the participant, so it cannot be destroyed.
        os._exit(EXIT_NEW_ADDRESS)
    topics.destroy()
    context.destroy()
    return 0


if __name__ == '__main__':
    sys.exit(main())
