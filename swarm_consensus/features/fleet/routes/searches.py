"""Runs the planner outside a robot's loop. A replay needs no planner: the results are inputs."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import lru_cache, partial
import threading
import time

from swarm_consensus.features.fleet.routes.messages import RouteSearch, RouteSearched
from swarm_consensus.features.fleet.routes.protocol.planner import RoutePlanner
from swarm_consensus.features.fleet.site.site import Site

# The robots of one process share a planner and its caches.
_LOCK = threading.Lock()


@lru_cache(8)
def planner_of(site: Site) -> RoutePlanner:
    """Return the planner of a site. It yields the GIL often, so the loop does not wait for it."""
    return RoutePlanner(site.parking, pause=partial(time.sleep, 0))


def search(site: Site, job: RouteSearch) -> RouteSearched:
    """Run a search in the calling thread."""
    with _LOCK:
        return RouteSearched(job.ticket, planner_of(site).plan(job.view, job.query, job.yaw))


class RouteSearches:
    """
    The planner's thread. Create it before the loop starts, since it builds the planner.

    :param put: passes a result to the runtime; thread-safe.
    :param failed: takes an unexpected error.
    """

    def __init__(
        self, site: Site, put: Callable[[RouteSearched], None], failed: Callable[[Exception], None]
    ) -> None:
        planner_of(site)
        self._site = site
        self._put = put
        self._failed = failed
        self._thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix='routes')
        self._newest: RouteSearch | None = None

    def start(self, job: RouteSearch) -> None:
        """Queue a search. The agent awaits only the newest, so earlier ones may be skipped."""
        self._newest = job
        self._thread.submit(self._run, job)

    def close(self) -> None:
        """Wait for the running search, and end the thread."""
        self._thread.shutdown(cancel_futures=True)

    def _run(self, job: RouteSearch) -> None:
        try:
            if job is self._newest:
                self._put(search(self._site, job))
        except Exception as error:  # noqa: BLE001
            self._failed(error)
