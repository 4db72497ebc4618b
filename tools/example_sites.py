"""Generate the example sites: `python tools/example_sites.py [DIRECTORY]`, by default worlds/."""

from __future__ import annotations

from pathlib import Path
import sys

from PIL import Image

CELL_M, WALL_M = 0.05, 0.1
# Left, bottom, right and top, in m.
Box = tuple[float, float, float, float]
MAP = f"""\
image: map.png
mode: trinary
resolution: {CELL_M}
origin: [0.0, 0.0, 0.0]
negate: 0
occupied_thresh: 0.65
free_thresh: 0.25
"""
SWARM = """\
# {title}
swarm: {name}
robots: 10
worker: nav2
site:
  map: map.yaml
  robot_radius: 0.2
{more}  locations:
{locations}
# The radio covers the site.
simulation: {{radio_range: 100 m}}
"""


def write_map(directory: Path, size: tuple[int, int], boxes: list[Box]) -> None:
    """Write the map of a site with outer walls."""
    width, height = (round(side / CELL_M) for side in size)
    wall = round(WALL_M / CELL_M)
    image = Image.new('1', (width, height), 0)
    image.paste(1, (wall, wall, width - wall, height - wall))
    for box in boxes:
        left, bottom, right, top = (round(side / CELL_M) for side in box)
        image.paste(0, (left, height - top, right, height - bottom))
    directory.mkdir(parents=True, exist_ok=True)
    image.save(directory / 'map.png', optimize=True)
    (directory / 'map.yaml').write_text(MAP)


def write(
    directory: Path,
    title: str,
    size: tuple[int, int],
    boxes: list[Box],
    locations: dict[str, str],
    more: str = '',
) -> None:
    """Write the map and the swarm.yaml of a site."""
    write_map(directory, size, boxes)
    lines = '\n'.join(f'    {name}: {pose}' for name, pose in locations.items())
    text = SWARM.format(title=title, name=directory.name, locations=lines, more=more)
    (directory / 'swarm.yaml').write_text(text)


def two_rooms(directory: Path) -> None:
    """Write two rooms of 7 m x 8 m."""
    locations = {
        f'{side}_{number}': f'[{x_m}, {y_m}]'
        for side, x_m in (('west', 2.5), ('east', 11.5))
        for number, y_m in enumerate((2.0, 4.0, 6.0), 1)
    }
    locations['charger_1'] = '{at: [0.6, 7.0], heading: 180 deg, charger: true}'
    wall: list[Box] = [(6.95, 0.0, 7.05, 3.55), (6.95, 4.45, 7.05, 8.0)]
    more = '  right_of_way: true\n'
    write(directory, 'Two rooms with one door of 0.9 m.', (14, 8), wall, locations, more)


def warehouse(directory: Path) -> None:
    """Write a hall of 24 m x 14 m with four rows of shelves and a cross aisle."""
    locations = {'inbound': '[2.0, 3.0]', 'outbound': '[22.0, 3.0]'}
    shelves: list[Box] = []
    for row, y_m in zip('abcd', (2.5, 5.1, 7.7, 10.3), strict=True):
        shelves += [(x_m, y_m, x_m + 6.0, y_m + 0.8) for x_m in (5.0, 13.0)]
        for number, x_m in enumerate((6.5, 9.5, 14.5, 17.5), 1):
            locations[f'shelf_{row}{number}'] = f'{{at: [{x_m}, {y_m - 0.5:.1f}], heading: 90 deg}}'
    for number, y_m in enumerate((8.0, 10.0, 12.0), 1):
        locations[f'charger_{number}'] = f'{{at: [0.6, {y_m}], heading: 180 deg, charger: true}}'
    title = 'A warehouse with aisles of 1.8 m and three chargers.'
    write(directory, title, (24, 14), shelves, locations)


def fire_doors(directory: Path) -> None:
    """Write the map of shift/doors.yaml: a wall with two doors, and three rows of shelves."""
    wall = [(4.9, low_m, 5.1, high_m) for low_m, high_m in ((0, 2.45), (3.35, 7.65), (8.55, 11))]
    shelves = [(7.5, y_m, 16.0, y_m + 0.8) for y_m in (2.5, 5.1, 7.7)]
    write_map(directory, (20, 11), [*wall, *shelves])


if __name__ == '__main__':
    root = Path(sys.argv[1]) if sys.argv[1:] else Path(__file__).parents[1] / 'worlds'
    two_rooms(root / 'two_rooms')
    warehouse(root / 'warehouse')
    fire_doors(root / 'fire_doors')
