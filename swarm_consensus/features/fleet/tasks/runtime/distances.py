"""The distances by which one robot plans and explains work."""

from __future__ import annotations

from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.site.blockages import FloorState
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import (
    STRAIGHT,
    TaskDistances,
)


class _Shared:
    """Holds the instances of a robot, so that all users share their caches."""

    distances: TaskDistances | None = None
    for_others: TaskDistances | None = None


def distances_of(core: Core) -> TaskDistances:
    """Return a robot's distances. Its map may differ from others, so the log must not use them."""
    site = core.config.of(SiteSettings).site
    shared = core.shared(_Shared)
    if site is not None and shared.distances is None:
        # Import lazily: SciPy is slow to load.
        from swarm_consensus.features.fleet.tasks.protocol.site_distances import SiteDistances

        shared.distances = SiteDistances.of_site(site)
    return shared.distances or STRAIGHT


def fleet_distances(core: Core) -> TaskDistances:
    """Return the present distances for all robots, in which this robot may be in the way too."""
    blocked = core.shared(FloorState).blocked_for_others
    if blocked is None:
        return distances_of(core)
    shared = core.shared(_Shared)
    shared.for_others = shared.for_others or distances_of(core).unblocked_copy()
    shared.for_others.block(blocked)
    return shared.for_others
