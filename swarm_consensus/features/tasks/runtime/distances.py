"""The distances by which one robot plans and explains work."""

from __future__ import annotations

from swarm_consensus.core.runtime.core import Core
from swarm_consensus.features.site.settings import SiteSettings
from swarm_consensus.features.tasks.protocol.allocation.distances import STRAIGHT, TaskDistances


class _Shared:
    """Holds the one instance of a robot, so that all users share its caches."""

    distances: TaskDistances | None = None


def distances_of(core: Core) -> TaskDistances:
    """Return a robot's distances. Its map may differ from others, so the log must not use them."""
    site = core.config.of(SiteSettings).site
    shared = core.shared(_Shared)
    if site is not None and shared.distances is None:
        # Import lazily: SciPy is slow to load.
        from swarm_consensus.features.tasks.protocol.site_distances import SiteDistances

        shared.distances = SiteDistances.of_site(site)
    return shared.distances or STRAIGHT
