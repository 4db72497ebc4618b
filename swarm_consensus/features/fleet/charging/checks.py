"""Warns of docking that right of way would forbid."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.settings.schema import YamlSchema
from swarm_consensus.core.settings.swarm import Swarm, Values
from swarm_consensus.features.fleet.site.checks import site_settings


def _drives_to_dock(worker: Values) -> bool:
    """Return whether docking moves the robot. A service or topic is assumed not to."""
    if worker.get('docking') == 'works':
        works = worker.get('works')
        entries = works if isinstance(works, list | tuple) else ()
        return any(str(each).replace(' ', '').startswith('dock=action:') for each in entries)
    return worker.get('docking') == 'nav2'


def _warnings(swarm: Swarm) -> Iterator[str]:
    site = site_settings(swarm)
    robots = (*swarm.robots, *swarm.guests)
    if not site.right_of_way or not any(_drives_to_dock(each.worker or {}) for each in robots):
        return
    chargers = [each for each in site.named() if each.charger]
    if chargers and not site.dock_distance:
        yield (
            'docking drives the robot off the floor that it holds, which the gate and the worker '
            "forbid; set site.dock_distance to the way from a charger's location to its dock "
            "(0.7 m with Nav2's stock parameters)"
        )
    for charger in chargers:
        if charger.heading is None:
            yield (
                f'site.locations.{charger.name} has no heading, so site.dock_distance does not '
                'apply, and the robot may not drive to its dock; add the heading'
            )


SCHEMA = YamlSchema(warnings=_warnings)
