"""Reads a decision from a robot on this host through its local channel, without ROS."""

from __future__ import annotations

import argparse
import os
import socket

from swarm_consensus.core.base.calls import ITEM_BYTES_MAX, duration_ns
from swarm_consensus.core.client.channel.endpoint import channel_endpoints
from swarm_consensus.core.client.channel.local_addresses import find_addresses
from swarm_consensus.core.client.channel.wire import (
    OFFER_KIND,
    PACKET_BYTES_MAX,
    ChannelOffer,
    UnitReader,
    UnitWriter,
)
from swarm_consensus.core.client.values import Reading, reading_of
from swarm_consensus.core.decide.beliefs.messages import DecisionReadRequest
from swarm_consensus.core.radio.wire.chunks import OPENING, UnitKind
from swarm_consensus.core.radio.wire.errors import EncodeError, MalformedError

# A robot that takes longer for a packet is asked through ROS.
PACKET_TIMEOUT_S = 0.5


def read_locally(arguments: argparse.Namespace, subject: str) -> tuple[str, Reading] | None:
    """
    Return the namespace of the robot that the arguments name, and its own state on a subject.

    :returns: None if that needs ROS, which also explains any error.
    """
    named = arguments.namespace or arguments.robot or os.environ.get('SWARM_ROBOT')
    found = [
        (address, namespace)
        for address, namespace in find_addresses(OFFER_KIND)
        if not named or namespace.strip('/') == named.strip('/')
    ]
    # With a swarm.yaml and no named robot, ROS discovery must choose among the file's robots.
    if len(found) != 1 or (arguments.described and not (arguments.robot or arguments.namespace)):
        return None
    ((address, namespace),) = found
    try:
        reading = _read(_offer_at(address), subject)
    except (OSError, EncodeError, MalformedError, ValueError):
        return None
    return None if reading is None else (namespace, reading)


def _connected(address: str) -> socket.socket:
    connection = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    try:
        connection.settimeout(PACKET_TIMEOUT_S)
        connection.connect(f'\0{address}')
    except OSError:
        connection.close()
        raise
    return connection


def _offer_at(address: str) -> ChannelOffer:
    with _connected(address) as connection:
        return ChannelOffer.from_text(connection.recv(PACKET_BYTES_MAX).decode())


def _read(offer: ChannelOffer, subject: str) -> Reading | None:
    endpoint = channel_endpoints()['read']
    request = DecisionReadRequest(
        key=0,
        subject=subject,
        from_index=1,
        count_max=1,
        linearizable=False,
        timeout_ns=duration_ns(PACKET_TIMEOUT_S),
    )
    opening = OPENING.pack(endpoint.number, 0) + endpoint.encode_request(request)
    reader = UnitReader(offer.robot_secret, ITEM_BYTES_MAX)
    with _connected(offer.address) as connection:
        writer = UnitWriter(connection, offer.client_secret)
        writer.units.put(1, UnitKind.OPEN, opening)
        writer.flush()
        while packet := connection.recv(PACKET_BYTES_MAX):
            for _, kind, item in reader.feed(packet):
                is_served = kind is UnitKind.ITEM
                return reading_of(subject, endpoint.responses.decode(item)) if is_served else None
    return None
