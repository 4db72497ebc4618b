"""
Keeps a Zenoh session open, in a thread of its own, because opening and closing may take seconds.

A session is replaced when waiting would take longer: Zenoh reads the host's addresses only when it
opens, scouts only every 8 s, and its connections back off exponentially during an outage.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
import threading

import zenoh

from swarm_consensus.core.link.settings import LinkSettings
from swarm_consensus.core.link.zenoh import config
from swarm_consensus.core.link.zenoh.causes import connection_problem, peer_problems
from swarm_consensus.core.ros.host_addresses import interface_addresses

CHECK_PERIOD_S = 0.5
# A session is replaced after this many periods in which it sent frames and received none.
UNANSWERED_MAX = 4
# A session without any connection is replaced after this many periods.
UNCONNECTED_MAX = 10


class SessionKeeper:
    """
    Opens a session, and a new one whenever it is stuck.

    :param opened: called with each new session, in the thread.
    """

    def __init__(self, settings: LinkSettings, opened: Callable[[zenoh.Session], None]) -> None:
        self._settings = settings
        self._opened = opened
        # Hold the lock while using `session`. It is never held for long.
        self.lock = threading.Lock()
        self.session: zenoh.Session | None = None
        # The user of the session sets these, and each check clears them.
        self.has_sent = self.has_received = False
        self.problems: tuple[str, ...] = ()
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._run, name='zenoh', daemon=True)
        self._thread.start()

    def close(self) -> None:
        """Close the session and end the thread."""
        self._closing.set()
        self._thread.join()

    def _run(self) -> None:
        while not self._closing.is_set():
            addresses = self._addresses()
            session = self._open(addresses)
            if session is None:
                self._closing.wait(CHECK_PERIOD_S)
                continue
            with session:
                self._opened(session)
                self.session = session
                alone = self._watch(session, addresses)
                with self.lock:
                    self.session = None
            if alone:
                self.problems = peer_problems(self._settings, addresses)

    def _addresses(self) -> dict[str, str]:
        """Return the address of each interface that the link may use, except loopback."""
        network = self._settings.network
        if network.discovery in ('localhost', 'off') and not (
            network.static_peers or network.routers or network.zenoh_config
        ):
            return {}
        found = interface_addresses().items()
        return dict(each for each in found if network.interface in ('', *each))

    def _open(self, addresses: Mapping[str, str]) -> zenoh.Session | None:
        """Return a new session, or None after setting `problems`."""
        settings, network = self._settings, self._settings.network
        if network.routers:
            return self._open_client()
        # Only one member on a host can have the fixed port; stations leave it to the robot.
        for fixed_port in (True, False) if settings.role == 'robot' else (False,):
            options = config.peer_options(network, addresses, fixed_port=fixed_port)
            try:
                return zenoh.open(config.session_config(settings, options))
            except zenoh.ZError as error:
                failure = f'Zenoh cannot open a session: {config.cause_of(error)}'
        self.problems = (failure,)
        return None

    def _open_client(self) -> zenoh.Session | None:
        """Connect to the first router that accepts this member."""
        settings, routers = self._settings, config.router_endpoints(self._settings.network)
        for router in routers:
            try:
                session = zenoh.open(config.session_config(settings, config.client_options(router)))
            except zenoh.ZError:
                if self._closing.is_set():
                    return None
            else:
                self.problems = ()
                return session
        found = (connection_problem(settings, 'router', router) for router in routers)
        self.problems = tuple(filter(None, found))
        return None

    def _watch(self, session: zenoh.Session, addresses: Mapping[str, str]) -> bool:
        """Wait until the session must be closed; return True if that is for a lack of peers."""
        network = self._settings.network
        # A member that has never heard another is merely the first; it has nothing to recover.
        heard = False
        unanswered = unconnected = 0
        while not self._closing.wait(CHECK_PERIOD_S):
            sent, received = self.has_sent, self.has_received
            self.has_sent = self.has_received = False
            heard |= received
            unanswered = 0 if received else unanswered + (heard and sent)
            unconnected = 0 if session.info.transports() else unconnected + 1
            gained = set(self._addresses().values()) - set(addresses.values())
            if not unconnected:
                self.problems = ()
            elif network.routers:
                return False
            if unanswered >= UNANSWERED_MAX or gained:
                return False
            if unconnected >= UNCONNECTED_MAX:
                return True
        return False
