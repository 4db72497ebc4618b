"""The world described by the parameters of sim_node; usable without ROS."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from pathlib import Path

import msgspec

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.graph.name_rules import NameKind, name_problem
from swarm_consensus.core.base.parameter import Value
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.simulation.embedded.arena import START_APART_M, Arena, draw, rooms
from swarm_consensus.simulation.embedded.radio import ShadowedRadio
from swarm_consensus.simulation.nav2.localization import AHEAD_S
from swarm_consensus.simulation.node.parameters import SimulationSettings

# Fraction of the radio range allowed between random start positions, so links survive the first
# metres.
CLOSE_BY = 0.75
ARENA_FILE = 'arena.json'


def write_arena(arena: Arena, path: Path) -> None:
    """Save an arena for the other processes of a simulation."""
    path.write_bytes(msgspec.json.encode(arena))


def read_arena(path: Path) -> Arena:
    """Load a file saved by `write_arena`."""
    from swarm_consensus.simulation.embedded.site_arena import SiteArena

    content = msgspec.json.decode(path.read_bytes())
    return msgspec.convert(content, SiteArena if 'chargers' in content else Arena)


def validate(values: Mapping[str, Value]) -> None:
    """Raise ValueError for the invalid parameters that show without building the world."""
    check_localization(SimulationSettings.from_values(values))
    starts_from(values)


def check_localization(settings: SimulationSettings) -> None:
    """Raise ValueError if the model of AMCL is selected, but cannot keep its transform valid."""
    if settings.localization != 'amcl':
        return
    if not settings.map_frame:
        raise ValueError('localization is amcl, which needs a map_frame; set map_frame to map')
    # A transform takes a scan and an odometry, and is valid until its stamp.
    rate_min_hz = 1.0 / AHEAD_S
    for name, rate_hz in (('scan_rate', settings.scan_rate), ('odom_rate', settings.odom_rate)):
        if rate_hz < rate_min_hz:
            raise ValueError(
                f'{name} is {rate_hz:g} Hz, but localization amcl needs at least {rate_min_hz:g} Hz'
            )


def starts_from(values: Mapping[str, Value]) -> list[Pose]:
    """
    Return the start poses from the parameters, or an empty list if unset.

    :raises ValueError: the poses do not match the robots, or a value is valid only with a site.
    """
    settings = SimulationSettings.from_values(values)
    robots = settings.robots
    starts = settings.starts
    has_site = bool(SiteSettings.from_values(values).map)
    if not (has_site or settings.objects):
        raise ValueError('objects must be at least 1 without a site')
    if not has_site and any(abs(each) > 10 for each in starts):
        raise ValueError('starts must be between -10 and 10 without a site')
    if len(starts) not in (0, 3 * len(robots)):
        raise ValueError(
            f'starts has {len(starts)} numbers; give x, y and yaw of each of {len(robots)} robots'
        )
    return [(starts[n], starts[n + 1], starts[n + 2]) for n in range(0, len(starts), 3)]


def arena_from(values: Mapping[str, Value]) -> Arena:
    """
    Return the world that the parameters describe.

    :raises ValueError: the parameters are invalid; the message says what to change.
    """
    settings = SimulationSettings.from_values(values)
    settings.check_no_crowd()
    robots = settings.robots
    for robot in robots:
        problem = name_problem(NameKind.ROBOT, robot, 'robots')
        if problem:
            raise ValueError(problem)
    if len(set(robots)) != len(robots):
        raise ValueError('robots: duplicate name')
    starts = starts_from(values)
    range_m = settings.radio_range
    wall_m = settings.radio_wall

    def close_by(arena: Arena, here: Point, there: Point) -> bool:
        return ShadowedRadio(arena, range_m, wall_m).path_m(here, there) <= CLOSE_BY * range_m

    if (site := SiteSettings.from_values(values).load()) is not None:
        # Imported late, because reading swarm.yaml must not load scipy.
        from swarm_consensus.simulation.embedded.site_arena import arena_of_site

        return arena_of_site(site, settings.seed, robots, settings.objects, starts, close_by)
    in_reach = partial(close_by, Arena(rooms(), (), {}))
    try:
        return draw(
            settings.seed,
            robots,
            settings.objects,
            starts,
            hidden=settings.hidden,
            # If the radio range is within the spacing of the robots, no position is in reach.
            in_reach=in_reach if CLOSE_BY * range_m > 2 * START_APART_M else None,
        )
    except ValueError as error:
        raise ValueError(f'invalid parameter robots, objects or starts: {error}') from None


def namespaces_from(values: Mapping[str, Value]) -> dict[str, str]:
    """
    Return the absolute namespace of each robot.

    :raises ValueError: the namespaces are invalid; the message says what to change.
    """
    settings = SimulationSettings.from_values(values)
    robots = settings.robots
    namespaces = settings.namespaces or [f'/{robot}' for robot in robots]
    if len(namespaces) != len(robots):
        raise ValueError(f'namespaces has {len(namespaces)} entries for {len(robots)} robots')
    for namespace in namespaces:
        problem = name_problem(NameKind.PATH, namespace, 'namespaces')
        if problem or not namespace.startswith('/'):
            raise ValueError(problem or f'namespaces: "{namespace}" must begin with /')
    if len(set(namespaces)) != len(namespaces):
        raise ValueError('namespaces: two robots cannot share one')
    return dict(zip(robots, namespaces, strict=True))
