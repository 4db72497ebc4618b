"""
Finds the Wi-Fi interfaces that save power, by the requests of `iw dev X get power_save`.

Such an interface sleeps between beacons, so its packets wait at the access point, often for 100 ms
or more. The kernel is asked directly (nl80211), because many robots lack `iw`. That needs no
privileges, but can wait for a busy driver.
"""

from __future__ import annotations

from collections.abc import Mapping
import os
from pathlib import Path
import socket
import struct
import threading

from swarm_consensus.core.base.values import value

INTERFACES = Path('/sys/class/net')
TIMEOUT_S = 1.0

# From <linux/netlink.h> and <linux/genetlink.h>.
_NETLINK_GENERIC = 16
_NLM_F_REQUEST = 1
_NLMSG_ERROR = 2
_GENL_ID_CTRL = 16
_CTRL_CMD_GETFAMILY = 3
_CTRL_ATTR_FAMILY_ID = 1
_CTRL_ATTR_FAMILY_NAME = 2
# From <linux/nl80211.h>.
_CMD_GET_INTERFACE = 5
_CMD_GET_POWER_SAVE = 62
_ATTR_IFINDEX = 3
_ATTR_IFTYPE = 5
_ATTR_PS_STATE = 93
_IFTYPE_STATION = 2
_PS_ENABLED = 1

_MESSAGE_HEADER = struct.Struct('IHHII')
_COMMAND_HEADER = struct.Struct('BBH')
_ATTRIBUTE_HEADER = struct.Struct('HH')
_U32 = struct.Struct('I')
_REPLY_BYTES_MAX = 1 << 15


@value
class PowerSaving:
    """
    The connected Wi-Fi interfaces of a machine that may save power.

    :param enabled: interfaces that do.
    :param unknown: interfaces whose state could not be read, or not yet.
    """

    enabled: tuple[str, ...] = ()
    unknown: tuple[str, ...] = ()


class PowerSavingWatch:
    """Reads the state in a thread, so that its user never waits for a driver."""

    def __init__(self) -> None:
        self._state = PowerSaving(unknown=_wifi_interfaces())
        self._thread: threading.Thread | None = None
        self.current()

    def current(self) -> PowerSaving:
        """Return the result of the last reading, and start the next one."""
        if not _wifi_interfaces():
            return PowerSaving()
        state = self._state
        if self._thread is None or not self._thread.is_alive():
            self._thread = threading.Thread(target=self._read, name='wifi', daemon=True)
            self._thread.start()
        return state

    def _read(self) -> None:
        self._state = read_power_saving()


def read_power_saving() -> PowerSaving:
    """Return the state of this machine; this can block."""
    enabled = []
    unknown = []
    for name in _wifi_interfaces():
        try:
            if _saves_power(INTERFACES / name):
                enabled.append(name)
        except (OSError, KeyError):
            unknown.append(name)
    return PowerSaving(tuple(enabled), tuple(unknown))


def _wifi_interfaces() -> tuple[str, ...]:
    return tuple(sorted(each.parent.name for each in INTERFACES.glob('*/phy80211')))


def _saves_power(interface: Path) -> bool:
    """
    Return whether an interface is connected to an access point, and saves power.

    :raises OSError: the kernel or the driver does not tell.
    :raises KeyError: a reply lacks its attribute.
    """
    if (interface / 'operstate').read_text().strip() in ('down', 'dormant'):
        return False
    index = {_ATTR_IFINDEX: _U32.pack(int((interface / 'ifindex').read_text()))}
    with _open_netlink() as kernel:
        family = _family_id(kernel, 'nl80211')
        # Access points and ad hoc interfaces have the flag too, but do not sleep.
        kind = _request(kernel, family, _CMD_GET_INTERFACE, index)[_ATTR_IFTYPE]
        if kind != _U32.pack(_IFTYPE_STATION):
            return False
        state = _request(kernel, family, _CMD_GET_POWER_SAVE, index)[_ATTR_PS_STATE]
        return state == _U32.pack(_PS_ENABLED)


def _open_netlink() -> socket.socket:
    kernel = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_GENERIC)
    kernel.settimeout(TIMEOUT_S)
    return kernel


def _family_id(kernel: socket.socket, name: str) -> int:
    """Return the number of a generic netlink family; raises OSError if the kernel lacks it."""
    wanted = {_CTRL_ATTR_FAMILY_NAME: name.encode() + b'\0'}
    reply = _request(kernel, _GENL_ID_CTRL, _CTRL_CMD_GETFAMILY, wanted)
    return int(struct.unpack('H', reply[_CTRL_ATTR_FAMILY_ID])[0])


def _request(
    kernel: socket.socket, family: int, command: int, attributes: Mapping[int, bytes]
) -> dict[int, bytes]:
    """Send one command, and return the attributes of its reply."""
    body = _COMMAND_HEADER.pack(command, 1, 0)
    for kind, data in attributes.items():
        header = _ATTRIBUTE_HEADER.pack(_ATTRIBUTE_HEADER.size + len(data), kind)
        body += header + data + bytes(-len(data) % 4)
    size = _MESSAGE_HEADER.size + len(body)
    kernel.send(_MESSAGE_HEADER.pack(size, family, _NLM_F_REQUEST, 0, 0) + body)

    reply = kernel.recv(_REPLY_BYTES_MAX)
    size, reply_type, *_ = _MESSAGE_HEADER.unpack_from(reply)
    if reply_type == _NLMSG_ERROR:
        number = -struct.unpack_from('i', reply, _MESSAGE_HEADER.size)[0]
        raise OSError(number, os.strerror(number))
    return _parse_attributes(reply[_MESSAGE_HEADER.size + _COMMAND_HEADER.size : size])


def _parse_attributes(data: bytes) -> dict[int, bytes]:
    attributes = {}
    while data:
        size, kind = _ATTRIBUTE_HEADER.unpack_from(data)
        attributes[kind] = data[_ATTRIBUTE_HEADER.size : size]
        data = data[size + -size % 4 :]
    return attributes
