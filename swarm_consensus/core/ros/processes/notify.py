"""Reports the state of this process to systemd, by the protocol of sd_notify(3)."""

from __future__ import annotations

import os
import socket

_TIMEOUT_S = 1.0


class ServiceManager:
    """
    The service manager that started this process, if there is one.

    Its address is removed from the environment, so that child processes do not report to it.

    :ivar watchdog_s: time without `WATCHDOG=1` after which it ends this process; 0 means never.
    """

    def __init__(self) -> None:
        address = os.environ.pop('NOTIFY_SOCKET', '')
        self._address = f'\0{address[1:]}' if address.startswith('@') else address
        watchdog_us = os.environ.pop('WATCHDOG_USEC', '')
        is_watched = os.environ.pop('WATCHDOG_PID', '') in ('', str(os.getpid()))
        self.watchdog_s = int(watchdog_us) * 1e-6 if is_watched and watchdog_us.isdecimal() else 0.0

    def notify(self, name: str, text: str = '1') -> None:
        """
        Send a variable such as READY or STATUS.

        :raises OSError: the manager cannot be reached.
        """
        if not self._address:
            return
        # The manager drops messages over 4096 bytes.
        line = f'{name}={" ".join(text.split())[:500]}'
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.settimeout(_TIMEOUT_S)
            sender.sendto(line.encode(errors='backslashreplace'), self._address)
