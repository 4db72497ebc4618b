"""The locations that a robot knows now: those of swarm.yaml, with the changes in the log."""

from __future__ import annotations

from collections.abc import Mapping

from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.protocol.control_values import SetLocation
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks


class _Cache:
    """The last result, and the changes for which it holds."""

    changes: Mapping[str, SetLocation] | None = None
    locations: tuple[Location, ...] = ()


def locations_of(core: Core) -> tuple[Location, ...]:
    """Return the present locations."""
    cache = core.shared(_Cache)
    controls = with_tasks(core.state).controls
    if cache.changes is not controls.locations:
        cache.changes = controls.locations
        cache.locations = controls.current_locations(core.config.of(SiteSettings).named())
    return cache.locations
