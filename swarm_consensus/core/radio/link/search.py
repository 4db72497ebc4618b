"""
Finds robots that are not heard because their `network.link` or link domain differs.

Members on different links see nothing of each other. So a member that misses a named robot listens
briefly on the links that this robot would use with other settings. Listening in a shared graph
costs as much as a join, so only one robot of a group does it, at growing intervals.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace
from importlib.util import find_spec
import threading
import time

from swarm_consensus.core.base.reasons import LINK_SILENT
from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.radio.link.port import FrameLink, open_carrier
from swarm_consensus.core.radio.link.settings import LinkSettings
from swarm_consensus.core.radio.wire.hashes import same_swarm, swarm_hash
from swarm_consensus.core.ros.processes.domains import link_domain
from swarm_consensus.core.settings.network_parameters import NetworkSettings

# A robot is searched for after it has been missing for this long.
MISSING_S = 10.0
PAUSE_S_MIN = 30.0
PAUSE_S_MAX = 600.0
# Long enough for discovery, and for a few presence messages.
LISTEN_S = 4.0
_STEP_S = 0.1
_FRAMES_PER_STEP = 1000


def described(network: NetworkSettings) -> str:
    """Return the name of a link, for messages."""
    return f'`link: {network.link}` in domain {link_domain(network)}'


def describe_reach(network: NetworkSettings) -> str:
    """Return the setting that determines where a link looks for robots."""
    if network.zenoh_config:
        return network.zenoh_config
    if network.routers:
        return f'`routers: [{", ".join(network.routers)}]`'
    return f'`discovery: {network.discovery}`'


def other_links(network: NetworkSettings) -> list[NetworkSettings]:
    """Return the links of robots whose swarm.yaml has another `link`, or no `link_domain_id`."""
    kinds = ['zenoh'] if find_spec('zenoh') else []
    # A member that uses TLS opens no port without it.
    if not network.certificates:
        kinds = ['shared', 'private', *kinds]
    candidates = [replace(network, link=kind) for kind in kinds]  # type: ignore[arg-type]
    candidates.append(replace(network, link_domain_id=-1))
    distinct = {described(each): each for each in candidates}
    del distinct[described(network)]
    return list(distinct.values())


class LinkSearch:
    """
    Explains why robots are missing. One thread calls `problems` regularly.

    :param settings: of the member's own link.
    :param open_listener: opens another link, in the thread of a search.
    :param clock: monotonic clock, in seconds.
    """

    def __init__(
        self,
        settings: LinkSettings,
        open_listener: Callable[[LinkSettings], FrameLink] = open_carrier,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._settings = settings
        self._open_listener = open_listener
        self._clock = clock
        self._missing_since_s: dict[str, float] = {}
        self._next_s = 0.0
        self._pause_s = PAUSE_S_MIN
        # The other link on which each robot was heard.
        self._found: dict[str, str] = {}
        self._thread: threading.Thread | None = None
        self._closed = threading.Event()

    def close(self) -> None:
        """End a search that is running."""
        self._closed.set()
        if self._thread is not None:
            # A listener that is still starting closes itself, or ends with this process.
            self._thread.join(LISTEN_S)

    def problems(self, heard: Collection[str]) -> tuple[str, ...]:
        """
        Return what is known of the missing robots, and start a search if one is due.

        :param heard: the members that are reachable on the own link.
        """
        settings = self._settings
        now_s = self._clock()
        heard = {*heard, settings.name}
        self._missing_since_s = {
            robot: self._missing_since_s.get(robot, now_s)
            for robot in settings.robots
            if robot not in heard
        }
        for robot in heard:
            self._found.pop(robot, None)
        found = dict(self._found)
        overdue = {
            x for x, since_s in self._missing_since_s.items() if now_s - since_s >= MISSING_S
        }
        first = next((robot for robot in settings.robots if robot in heard), settings.name)
        if first == settings.name and overdue - set(found) and now_s >= self._next_s:
            self._start_search(overdue, now_s)
        own = described(settings.network)
        if found:
            return tuple(
                f'{", ".join(sorted(x for x in found if found[x] == link))} was heard on {link}, '
                f'but {settings.name} uses {own}: `network` must be the same in every swarm.yaml'
                for link in sorted(set(found.values()))
            )
        if overdue and len(heard) == 1:
            return (LINK_SILENT.format(link=own, reach=describe_reach(settings.network)),)
        return ()

    def _start_search(self, robots: set[str], now_s: float) -> None:
        if self._thread is not None and self._thread.is_alive():
            return
        self._next_s = now_s + self._pause_s
        self._pause_s = min(4 * self._pause_s, PAUSE_S_MAX)
        self._thread = threading.Thread(
            target=self._search_other_links, args=(robots,), name='link search', daemon=True
        )
        self._thread.start()

    def _search_other_links(self, robots: set[str]) -> None:
        for network in other_links(self._settings.network):
            if self._closed.is_set() or robots <= set(self._found):
                return
            settings = replace(self._settings, network=network, role='listener', name='')
            try:
                link = self._open_listener(settings)
            except ValueError:
                # No robot with these settings can have started on that link either.
                continue
            try:
                self._listen_on_link(link, described(network), robots)
            finally:
                link.destroy()

    def _listen_on_link(self, link: FrameLink, name: str, robots: set[str]) -> None:
        swarm = swarm_hash(self._settings.swarm)
        for _ in range(round(LISTEN_S / _STEP_S)):
            for frame in link.take(_FRAMES_PER_STEP):
                if isinstance(frame, FrameArrived) and same_swarm(frame.header.swarm, swarm):
                    if frame.header.sender in robots:
                        self._found[frame.header.sender] = name
            if robots <= set(self._found) or self._closed.wait(_STEP_S):
                return
