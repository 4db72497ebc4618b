"""Gives simulated robots the site and the settings that a search needs."""

from __future__ import annotations

from dataclasses import astuple, replace
from pathlib import Path

import numpy as np
from scipy.ndimage import label

from swarm_consensus.core.base.geometry.occupancy import FREE, grid_of_walls
from swarm_consensus.core.settings.swarm import Robot, Swarm
from swarm_consensus.simulation.embedded.arena import ROBOT_M, Arena

CELL_M = 0.05


def with_search(swarm: Swarm, arena: Arena, directory: Path) -> Swarm:
    """
    Return a swarm with second looks and a site, unless its file says otherwise.

    Start only the robots from it: with a site, the world would be another one than `arena`.

    :param directory: where the map of the arena is written.
    """
    if any(each.consensus.get('map_from_objects') for each in (*swarm.robots, *swarm.guests)):
        return swarm
    if not swarm.site.get('map'):
        site = {'map': str(_write_map(arena, directory)), 'robot_radius': ROBOT_M, 'margin': 0.3}
        swarm = swarm.with_sections(site=site)

    def with_second_look(robot: Robot) -> Robot:
        return replace(robot, consensus={'second_look': True, **robot.consensus})

    robots, guests = (tuple(map(with_second_look, each)) for each in (swarm.robots, swarm.guests))
    return replace(swarm, robots=robots, guests=guests)


def _write_map(arena: Arena, directory: Path) -> Path:
    """Write a Nav2 map, on which only the floor that is connected to a start is free."""
    left = arena.area.left_m
    bottom = arena.area.bottom_m
    cells, _ = grid_of_walls(map(astuple, arena.walls), astuple(arena.area), CELL_M)
    # Each connected part of the floor gets a number.
    parts, _ = label(cells == FREE)
    starts = np.array([(y - bottom, x - left) for x, y, _ in arena.starts.values()])
    start_rows, start_columns = (starts // CELL_M).astype(int).T
    free = np.isin(parts, parts[start_rows, start_columns])
    height, width = free.shape
    header = f'P5 {width} {height} 255\n'.encode()
    (directory / 'arena-map.pgm').write_bytes(header + (free[::-1] * np.uint8(255)).tobytes())
    file = directory / 'arena-map.yaml'
    file.write_text(
        f'image: arena-map.pgm\nresolution: {CELL_M}\norigin: [{left:f}, {bottom:f}, 0.0]\n'
        'negate: 0\noccupied_thresh: 0.65\nfree_thresh: 0.25\n'
    )
    return file
