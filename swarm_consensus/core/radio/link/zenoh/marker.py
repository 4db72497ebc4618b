"""
Marks the plain UDP connections of a Zenoh peer (`network.zenoh_dscp`).

`#dscp=` on an endpoint does not suffice. QUIC overwrites the TOS byte of each packet to set ECN,
and a peer that scouting has found is connected without the options of its endpoint. So the mark is
set on the sockets of the connections that carry only marked traffic classes.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

import zenoh

from swarm_consensus.core.radio.link.zenoh.config import ALL_PRIORITIES
from swarm_consensus.core.radio.pacing.marks import UNMARKED
from swarm_consensus.core.ros.patches.packet_marks import marking_problem
from swarm_consensus.core.ros.sockets.udp_sockets import dscp_setter, udp_sockets


class _Connection(NamedTuple):
    peer: str
    host: str
    local_port: int
    priorities: tuple[int, int]


class ZenohMarker:
    """
    Follows the connections of a session. One thread calls `update` regularly.

    :param ranges: the result of `config.marked_ranges`.
    :ivar problems: why frames are not marked.
    """

    def __init__(self, ranges: Mapping[tuple[int, int], int]) -> None:
        self._ranges = ranges
        self._previous: set[_Connection] = set()
        self._previous_problem = ''
        self._is_refused = False
        self.problems: tuple[str, ...] = ()

    def update(self, session: zenoh.Session) -> None:
        """Mark the connections that have appeared, and note those that are missing."""
        if not self._ranges:
            return
        connections = set(map(_connection, session.info.links()))
        # Without its QUIC connection, a peer gets bulk data through the others.
        without_quic = _hosts_without(connections, ALL_PRIORITIES)
        if connections != self._previous:
            self._previous = connections
            self._set_marks(connections, {} if without_quic else self._ranges)
        missing = without_quic.union(*(_hosts_without(connections, each) for each in self._ranges))
        problem = ''
        if self._is_refused:
            problem = marking_problem('the kernel refuses to set IP_TOS')
        elif missing:
            problem = marking_problem(
                f'Zenoh lacks a connection to {", ".join(sorted(missing))}. Set network.zenoh_dscp '
                'on all members and open the ephemeral UDP ports, or restart one side'
            )
        # The connections of a peer open one after another.
        self.problems = (problem,) if problem and problem == self._previous_problem else ()
        self._previous_problem = problem

    def _set_marks(
        self, connections: set[_Connection], ranges: Mapping[tuple[int, int], int]
    ) -> None:
        dscp_by_port = {
            each.local_port: ranges.get(each.priorities, UNMARKED) for each in connections
        }
        errors = [
            dscp_setter(descriptor, dscp_by_port[port])()
            for descriptor, port in udp_sockets()
            if port in dscp_by_port
        ]
        self._is_refused = any(errors)


def local_ports(session: zenoh.Session) -> set[int]:
    """Return this host's port of each connection of a session."""
    return {_connection(link).local_port for link in session.info.links()}


def _connection(link: zenoh.Link) -> _Connection:
    return _Connection(
        peer=str(link.zid),
        host=_address(link.dst)[0],
        local_port=int(_address(link.src)[2]),
        priorities=link.priorities or ALL_PRIORITIES,
    )


def _address(locator: str) -> tuple[str, str, str]:
    """Split a locator such as `udp/10.0.0.1:7100?rel=1` at the colon before its port."""
    return locator.partition('/')[2].partition('?')[0].rpartition(':')


def _hosts_without(connections: set[_Connection], priorities: tuple[int, int]) -> set[str]:
    """Return the hosts of the peers that have no connection for a range of priorities."""
    served = {each.peer for each in connections if each.priorities == priorities}
    return {each.host for each in connections if each.peer not in served}
