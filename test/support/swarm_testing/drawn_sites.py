"""Writes maps, route graphs and swarm files for tests of the site."""

from __future__ import annotations

import json

import numpy as np
from PIL import Image

from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.site.checks import site_settings

CELL_M = 0.05
DESCRIPTION = {
    'mode': 'trinary',
    'resolution': CELL_M,
    'origin': [0, 0, 0],
    'negate': 0,
    'occupied_thresh': 0.65,
    'free_thresh': 0.196,
}
SLOW_TIMERS = """consensus:
  {tick: 0.2, heartbeat_ticks: 3, election_ticks: 15, presence_period: 2.5, peer_timeout: 10,
    probe_period: 2.5, probe_timeout: 1, status_period: 10, tasks_renew_period: 4, tasks_duty: 15,
    tasks_compare_period: 5}
"""


def drawn(width_m, height_m, *rectangles, background=0, shade=254):
    """Return shades with the bottom row first; each rectangle is x, y, x, y in m."""
    size = round(height_m / CELL_M), round(width_m / CELL_M)
    shades = np.full(size + np.shape(shade), background, np.uint8)
    for rectangle in rectangles:
        left, bottom, right, top = (round(each / CELL_M) for each in rectangle)
        shades[bottom:top, left:right] = shade
    return shades


def write_map(path, shades, image_type='png', **described):
    image = path.with_suffix(f'.{image_type}')
    Image.fromarray(shades[::-1]).save(image)
    lines = {'image': image.name} | DESCRIPTION | described
    path.write_text(''.join(f'{key}: {given}\n' for key, given in lines.items()))
    return path


def write_graph(path, nodes, edges, more=()):
    """Each edge is its start, its end, and optionally further properties."""
    features = [
        {'properties': {'id': number}, 'geometry': {'type': 'Point', 'coordinates': at}}
        for number, at in enumerate(nodes)
    ]
    for number, (start, end, *given) in enumerate(edges, 100):
        properties = {'id': number, 'startid': start, 'endid': end, **(given[0] if given else {})}
        features.append({'properties': properties, 'geometry': {'type': 'LineString'}})
    path.write_text(json.dumps({'type': 'FeatureCollection', 'features': [*features, *more]}))
    return path


def both_ways(*edges):
    return [*edges, *((end, start, *given) for start, end, *given in edges)]


def write_swarm(directory, site, robots=2, more=''):
    """Write a swarm.yaml for the map.yaml of a directory; `site` has further keys, with commas."""
    path = directory / 'swarm.yaml'
    text = f'swarm: zoo\nrobots: {robots}\nworker: nav2\nsite: {{map: map.yaml, {site}}}\n{more}'
    path.write_text(text, 'utf-8')
    return path


def site_of(path):
    return site_settings(load_swarm(path)).load()
