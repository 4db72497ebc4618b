"""
Resolves host names in background threads.

A name such as `base.local` resolves only while its host is on, and a failing lookup takes seconds.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache
import re
import socket
import threading
import time

from swarm_consensus.core.settings.network_mistakes import is_address

# Minimum time between two lookups of a name.
REFRESH_S = 3.0
# The most that a start waits for the first answers.
START_S = 0.5

_NAME = re.compile(r'[\w-]+(\.[\w-]+)*\.?')


@cache
def is_this_host(host: str) -> bool:
    """Return whether a name or an IPv4 address belongs to this host."""
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        try:
            probe.bind((host, 0))
        except (OSError, TypeError):  # the latter for a name that cannot be encoded
            return False
    return True


def is_host_name(peer: str) -> bool:
    """Return whether a peer is a host name, and not an address or invalid text."""
    return not is_address(peer) and bool(_NAME.fullmatch(peer))


def look_up(name: str) -> tuple[str, ...]:
    """Return the IPv4 addresses of a name, or none if it does not resolve; may block."""
    try:
        found = socket.getaddrinfo(name, None, socket.AF_INET, socket.SOCK_DGRAM)
    except (OSError, UnicodeError):
        return ()
    return tuple(sorted({str(each[4][0]) for each in found}))


class HostNames:
    """
    The addresses of the names among some peers. Thread-safe; only `wait` blocks.

    Each query starts the lookups that are due, so names are resolved only while they are needed.

    :param on_change: called in the thread of a lookup when a name has new addresses.
    """

    def __init__(
        self,
        peers: Iterable[str],
        on_change: Callable[[], object] = lambda: None,
        look: Callable[[str], tuple[str, ...]] = look_up,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self.names = tuple(dict.fromkeys(filter(is_host_name, peers)))
        self._on_change = on_change
        self._resolver = look
        self._clock = clock
        self._changed = threading.Condition()
        self._addresses: dict[str, tuple[str, ...]] = {}
        self._failed_at_s: dict[str, float] = {}
        self._due_s = dict.fromkeys(self.names, clock())
        self._pending: set[str] = set()

    def addresses(self) -> tuple[str, ...]:
        """Return the last known addresses; a resolver that fails does not take them away."""
        with self._changed:
            self._start_due_lookups()
            found = (each for name in self.names for each in self._addresses.get(name, ()))
            return tuple(dict.fromkeys(found))

    def wait(self, timeout_s: float = START_S) -> None:
        """Start the lookups that are due, and wait until all have ended or the timeout expires."""
        with self._changed:
            self._start_due_lookups()
            self._changed.wait_for(lambda: not self._pending, timeout_s)

    def unresolved(self) -> tuple[str, ...]:
        """Return the names that have had no address so far."""
        with self._changed:
            return tuple(name for name in self.names if name not in self._addresses)

    def problems(self) -> tuple[str, ...]:
        """Return a message that lists the names whose latest lookup failed, if there are any."""
        with self._changed:
            # After a pause between queries, an old failure says nothing about the present.
            for name in self._failed_at_s.keys() - self._pending:
                if self._clock() - self._failed_at_s[name] > 10 * REFRESH_S:
                    del self._failed_at_s[name]
            self._start_due_lookups()
            failed = [name for name in self.names if name in self._failed_at_s]
        if not failed:
            return ()
        return (
            f'no IPv4 address for the static peer {", ".join(failed)}: the name does not resolve, '
            'because the host is off or the name is wrong',
        )

    def _start_due_lookups(self) -> None:
        for name, due_s in self._due_s.items():
            if name not in self._pending and self._clock() >= due_s:
                self._pending.add(name)
                threading.Thread(
                    target=self._resolve, args=(name,), name='resolver', daemon=True
                ).start()

    def _resolve(self, name: str) -> None:
        found = self._resolver(name)
        with self._changed:
            is_new = bool(found) and found != self._addresses.get(name)
            if found:
                self._addresses[name] = found
                self._failed_at_s.pop(name, None)
            else:
                self._failed_at_s[name] = self._clock()
            self._due_s[name] = self._clock() + REFRESH_S
            self._pending.remove(name)
            self._changed.notify_all()
        if is_new:
            self._on_change()
