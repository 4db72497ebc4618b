"""
Probes that DDS and Zenoh answer by themselves, so that a robot of any release needs no responder.

None of them opens a connection or makes the receiver send its topics.
"""

from __future__ import annotations

import os
import socket
import struct

RTPS = b'RTPS'
# Zenoh's SCOUT message: id, protocol version, and a search for routers and peers.
ZENOH_SCOUT = bytes([0x01, 0x09, 0x03])
# QUIC ignores a shorter first packet (RFC 9000, 14.1).
_QUIC_BYTES = 1200

_VERSION, _UNKNOWN_VENDOR = bytes([2, 3]), bytes(2)
# Entity ids of a participant, and of its endpoints for announcements.
_PARTICIPANT, _WRITER, _READER = map(bytes.fromhex, ('000001c1', '000100c2', '000100c7'))
# The receiver forgets the participant after this time.
_LEASE_S = 1


def dds_announcement(domain: int, reply_to: tuple[str, int], size: int = 0) -> bytes:
    """
    Return the announcement of a new participant without topics (RTPS 2.5, 8.5.3 and 9.6.3).

    A participant that receives it sends its own announcement to `reply_to`.

    :param size: the datagram is padded to about this many bytes.
    """
    prefix = _UNKNOWN_VENDOR + os.urandom(10)
    locator = struct.pack('<iI12x4s', 1, reply_to[1], socket.inet_aton(reply_to[0]))
    parameters = (
        (0x15, _VERSION + bytes(2)),
        (0x16, _UNKNOWN_VENDOR + bytes(2)),
        (0x50, prefix + _PARTICIPANT),
        (0x0F, struct.pack('<I', domain)),
        (0x32, locator),  # for discovery
        (0x31, locator),  # for data
        (0x02, struct.pack('<iI', _LEASE_S, 0)),
        (0x58, struct.pack('<I', 0b11)),  # built-in endpoints: only those for announcements
        (0x01, b''),  # end of the list
    )
    # Flags, offset of the payload, reader, writer, sequence number 1, encoding PL_CDR_LE.
    data = struct.pack('<HH4s4siI4s', 0, 16, _READER, _WRITER, 0, 1, bytes([0, 3, 0, 0]))
    data += b''.join(struct.pack('<HH', key, len(each)) + each for key, each in parameters)
    header = RTPS + _VERSION + _UNKNOWN_VENDOR + prefix
    padding = bytes(max(0, size - len(header) - len(data)) // 4 * 4)
    # The submessages PAD and DATA, both little-endian.
    submessages = ((0x01, 0x01, padding), (0x15, 0x05, data))
    return header + b''.join(struct.pack('<BBH', *x, len(body)) + body for *x, body in submessages)


def quic_probe(number: int) -> bytes:
    """Return a packet of a reserved version, which QUIC answers with its versions (RFC 9000, 6)."""
    connection_id = struct.pack('>BQ', 8, number)
    return (b'\xc0\x0a\x0a\x0a\x0a' + 2 * connection_id).ljust(_QUIC_BYTES, b'\0')


def quic_answer(data: bytes) -> int | None:
    """Return the number of the probe that a datagram answers; None if it is no such answer."""
    return int.from_bytes(data[6:14]) if data[1:6] == bytes([0, 0, 0, 0, 8]) else None
