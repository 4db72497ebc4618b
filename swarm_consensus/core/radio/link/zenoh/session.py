"""
Keeps a Zenoh session open, in a thread of its own, because opening and closing may take seconds.

A session is replaced when waiting would take longer: Zenoh reads the host's addresses only when it
opens, scouts only every 8 s, and its connections back off exponentially during an outage. A second
thread looks for the cause while there is no connection, so that this delays no retry.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
import threading

import zenoh

from swarm_consensus.core.radio.link.settings import LinkSettings
from swarm_consensus.core.radio.link.zenoh import config
from swarm_consensus.core.radio.link.zenoh.addresses import router_endpoints
from swarm_consensus.core.radio.link.zenoh.causes import connection_problems
from swarm_consensus.core.radio.link.zenoh.marker import ZenohMarker, local_ports
from swarm_consensus.core.ros.exit_deadline import CleanupThread
from swarm_consensus.core.ros.host_addresses import interface_addresses
from swarm_consensus.core.ros.patches.loopback_sockets import bind_ports
from swarm_consensus.core.ros.processes.host_names import HostNames
from swarm_consensus.core.ros.sockets.udp_sockets import multicasts_on_loopback, udp_sockets

CHECK_PERIOD_S = 0.5
# A session is replaced after this many periods in which it sent frames and received none.
UNANSWERED_MAX = 4
# A session without any connection is replaced after this many periods.
UNCONNECTED_MAX = 10
# Periods for which a peer with a new address may stay unconnected; usually it connects by itself.
# Each robot waits longer than the one before it, so that they replace their sessions in turn.
NEW_PEER_PERIODS = 10
NEW_PEER_PERIODS_EACH = 6
# Periods between two searches for the cause of a missing connection.
DIAGNOSIS_PERIODS = 4
# Closing a TCP connection that is cut off takes 10 s, and a node has less time to end.
CLOSE_S_MAX = 3.0
PORT_TRIES = 15
PORT_RETRY_S = 0.1


class SessionKeeper:
    """
    Opens a session, and a new one whenever it is stuck.

    :param opened: called with each new session, in the thread.
    """

    def __init__(self, settings: LinkSettings, opened: Callable[[zenoh.Session], None]) -> None:
        self._settings = settings
        self._opened = opened
        self._is_local = config.stays_on_loopback(settings.network)
        self._names = HostNames(settings.network.static_peers)
        # Hold the lock while using `session`. It is never held for long.
        self.lock = threading.Lock()
        self.session: zenoh.Session | None = None
        # The user of the session sets these, and each check clears them.
        self.has_sent = False
        self.has_received = False
        self._marker = ZenohMarker(config.marked_ranges(settings))
        self._connected = False
        self._open_problem = ''
        self._failure = ''
        self._causes: tuple[str, ...] = ()
        self._had_fixed_port = False
        self._closing = threading.Event()
        self._threads = [
            threading.Thread(target=self._run, args=(work,), name='zenoh', daemon=True)
            for work in (self._keep_open, self._diagnose_connection)
        ]
        for thread in self._threads:
            thread.start()

    def close(self) -> None:
        """Close the session and end the threads."""
        self._closing.set()
        for thread in self._threads:
            thread.join()

    def problems(self) -> tuple[str, ...]:
        """Return why there is no connection, as far as that is known, or why marks are missing."""
        if problem := self._failure or self._open_problem:
            return (problem,)
        return self._marker.problems if self._connected else self._causes

    def _run(self, work: Callable[[], None]) -> None:
        try:
            work()
        except Exception as error:
            self._failure = f'a thread of the Zenoh link has failed; restart the node: {error!r}'
            raise

    def _keep_open(self) -> None:
        self._names.wait()
        routers = self._settings.network.routers
        while not self._closing.is_set():
            addresses = self._usable_addresses()
            named = self._names.addresses()
            # Fast DDS has such a socket too, which may also serve other hosts.
            earlier = _scouting_ports()
            session = self._open_client() if routers else self._open_peer(addresses, named)
            if session is None:
                self._closing.wait(CHECK_PERIOD_S)
                continue
            try:
                if self._is_local:
                    bind_ports(_scouting_ports() - earlier)
                self._opened(session)
                self.session = session
                self._monitor_session(session, addresses, named)
            finally:
                with self.lock:
                    self.session = None
                self._connected = False
                closer = CleanupThread(partial(_close, session))
                closer.start()
                closer.join(CLOSE_S_MAX if self._closing.is_set() else CHECK_PERIOD_S)

    def _usable_addresses(self) -> dict[str, str]:
        """Return the address of each interface that the link may use, except loopback."""
        network = self._settings.network
        if self._is_local:
            return {}
        found = interface_addresses().items()
        return dict(each for each in found if network.interface in ('', *each))

    def _open_peer(
        self, addresses: Mapping[str, str], named: Sequence[str]
    ) -> zenoh.Session | None:
        """Return a new session of a peer, or None after setting the problem."""
        settings = self._settings
        # Only one member on a host can have the fixed port; stations leave it to the robot.
        # The previous session holds it for a moment after it was closed.
        tries = PORT_TRIES if self._had_fixed_port else int(settings.role == 'robot')
        for left in reversed(range(tries + 1)):
            options = config.peer_options(settings, addresses, named, fixed_port=bool(left))
            try:
                session = zenoh.open(config.session_config(settings, options))
            except zenoh.ZError as error:
                problem = f'Zenoh cannot open a session: {config.cause_of(error)}'
                if left > 1 and self._closing.wait(PORT_RETRY_S):
                    break
            else:
                self._had_fixed_port = bool(left)
                self._open_problem = ''
                return session
        self._open_problem = problem
        return None

    def _open_client(self) -> zenoh.Session | None:
        """Connect to the first router that accepts this member."""
        for router in router_endpoints(self._settings.network):
            options = config.client_options(router)
            try:
                session = zenoh.open(config.session_config(self._settings, options))
            except zenoh.ZError:
                # This error has no cause; `_diagnose_connection` finds it.
                if self._closing.is_set():
                    break
            else:
                self._connected = True
                return session
        return None

    def _monitor_session(
        self, session: zenoh.Session, addresses: Mapping[str, str], named: Sequence[str]
    ) -> None:
        """Wait until the session must be closed."""
        unconnected_max = 1 if self._settings.network.routers else UNCONNECTED_MAX
        # Restart a silent session only if it has received frames; peers may not have started yet.
        heard = False
        unanswered = 0
        unconnected = 0
        missed = 0
        members = (*self._settings.robots, self._settings.name)
        missed_max = NEW_PEER_PERIODS + NEW_PEER_PERIODS_EACH * members.index(self._settings.name)
        known = {*named, *addresses.values()}
        while not self._closing.wait(CHECK_PERIOD_S):
            sent = self.has_sent
            received = self.has_received
            self.has_sent = False
            self.has_received = False
            self._connected = bool(session.info.transports())
            self._marker.update(session)
            if self._is_local:
                bind_ports(local_ports(session))
            heard |= received
            unanswered = 0 if received else unanswered + (heard and sent)
            unconnected = 0 if self._connected else unconnected + 1
            gained = set(self._usable_addresses().values()) - set(addresses.values())
            if gained or unanswered >= UNANSWERED_MAX or unconnected >= unconnected_max:
                return
            # The endpoints of an open session cannot be changed.
            new = set(self._names.addresses()) - known
            missed = missed + 1 if new and new - _linked_addresses(session) else 0
            if missed >= missed_max:
                return

    def _diagnose_connection(self) -> None:
        while not self._closing.wait(DIAGNOSIS_PERIODS * CHECK_PERIOD_S):
            causes = []
            if not self._connected:
                own = self._usable_addresses()
                named = self._names.addresses()
                for cause in connection_problems(self._settings, own, named, self._is_own_session):
                    if self._closing.is_set():
                        return
                    causes.append(cause)
            self._causes = tuple(causes)

    def _is_own_session(self, zid: zenoh.ZenohId) -> bool:
        with self.lock:
            return self.session is not None and str(self.session.zid()) == str(zid)


def _scouting_ports() -> set[int]:
    """Return the ports from which this process sends multicast on loopback."""
    return {port for descriptor, port in udp_sockets() if multicasts_on_loopback(descriptor)}


def _linked_addresses(session: zenoh.Session) -> set[str]:
    """Return the addresses of the hosts to which a session is connected."""
    return {link.dst.partition('/')[2].partition(':')[0] for link in session.info.links()}


def _close(session: zenoh.Session) -> None:
    # Zenoh raises after a timeout if a peer is out of reach; the session is closed nevertheless.
    with suppress(zenoh.ZError):
        session.close()  # type: ignore[no-untyped-call]
