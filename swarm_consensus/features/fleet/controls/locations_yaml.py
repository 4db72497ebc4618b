"""The present locations in the form of swarm.yaml."""

from __future__ import annotations

from collections.abc import Collection, Iterable

import yaml

from swarm_consensus.features.fleet.site.locations import Location


def locations_yaml(locations: Iterable[Location], parking: Collection[str]) -> str:
    """Return the key `locations` of the section `site`; `parking` names the parking spots."""
    entries: dict[str, object] = {}
    for each in locations:
        entry: dict[str, object] = {'at': list(each.point)}
        if each.heading is not None:
            entry['heading'] = each.heading
        if each.charger:
            entry['charger'] = True
        if each.name in parking:
            entry['parking'] = True
        entries[each.name] = entry if len(entry) > 1 else entry['at']
    return yaml.safe_dump(
        {'locations': entries}, default_flow_style=None, allow_unicode=True, sort_keys=False
    )
