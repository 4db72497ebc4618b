"""The section `site` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
import math
import re

from swarm_consensus.core.base.geometry.types import FloorRectangle
from swarm_consensus.core.base.parameter import Parameter, Value
from swarm_consensus.core.settings.draft import ReadingState, SwarmDraft, text
from swarm_consensus.core.settings.problems import did_you_mean
from swarm_consensus.core.settings.scalars import read_value
from swarm_consensus.core.settings.schema import ParameterTable, Section, YamlSchema
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_paths import resolve
from swarm_consensus.core.settings.yaml_tree import Fields, Text, Tree, YamlField, YamlList
from swarm_consensus.features.fleet.site.locations import Location, NoParkingArea, canonical
from swarm_consensus.features.fleet.site.settings import MARGIN_MIN_M, SITE_PARAMETERS, SiteSettings
from swarm_consensus.features.fleet.site.shape import RobotShape, footprint_from

SITE = Section(
    'site',
    'The floor plan, the size of the robots, and named locations.',
    tuple(replace(p, name=p.name.removeprefix(SiteSettings.prefix)) for p in SITE_PARAMETERS),
    rank=29,
)
# For `Section.owned` of the nodes that get the site.
FROM_SITE = {SiteSettings.prefix + each.name: f'site.{each.name}' for each in SITE.parameters}

_KEYS = ('at', 'heading', 'charger', 'parking')
# The keys of `site` that one robot may override.
_SIZE_KEYS = ('robot_radius', 'footprint')
_METRES = Parameter(
    '', 0.0, 'A coordinate in the frame of the map.', unit='m', minimum=-1e8, maximum=1e8
)
_FLAG = Parameter('', False, 'Whether robots charge or park here.')
_RADIUS = next(each for each in SITE.parameters if each.name == 'robot_radius')
_ANGLE = re.compile(r'(?P<number>[+-]?(?:\d+\.?\d*|\.\d+))\s*(?P<unit>deg|\u00b0|rad)?')
# A full turn, rounded up so that a user's rounded 2 pi passes.
_HEADING_MAX_RAD = 6.3


def site_parameters(swarm: Swarm) -> dict[str, Value]:
    """Return the parameters that give a node the site; none if the swarm has no site."""
    if not swarm.site.get('map'):
        return {}
    return {
        SiteSettings.prefix + key: setting
        for key, setting in swarm.site.items()
        if setting not in ('', [])
    }


def site_settings(swarm: Swarm) -> SiteSettings:
    """Return the settings of a swarm's site; `load` reads its files."""
    return SiteSettings.from_values(site_parameters(swarm))


def _prepare(tree: Fields, state: ReadingState) -> Fields:
    """Rewrite the mappings, footprints and sizes of robots as the texts that the nodes take."""
    tree, sizes = _without_robot_sizes(tree, state)
    site = tree.get(SITE.key)
    if site is None or not isinstance(site.value, Fields):
        if sizes:
            state.note(sizes[0].line, "a robot's size needs the section `site`, with its `map`")
        return tree
    section = site.value
    if field := section.get('locations'):
        listed = _as_list(field, state, lambda x: _location(x).text(), 'dock: [1.0, 2.5]')
        section = _with_value(section, field, listed)
    if field := section.get('no_parking'):
        listed = _as_list(field, state, lambda x: _area(x).text(), 'fire_exit: [0, 0, 2, 1.5]')
        section = _with_value(section, field, listed)
    if field := section.get('footprint'):
        section = _with_value(section, field, _footprint_text(field, state))
    return _with_value(tree, site, _with_sizes(section, sizes))


def _quoted(content: str, line: int) -> Text:
    return Text(content, quoted=True, empty=False, line=line)


def _as_list(
    field: YamlField, state: ReadingState, text_of: Callable[[YamlField], str], example: str
) -> YamlList:
    """Return a mapping as a list of texts, without its invalid entries."""
    items = []
    if isinstance(field.value, Fields):
        for entry in field.value:
            try:
                items.append(_quoted(text_of(entry), entry.line))
            except ValueError as error:
                state.note(entry.line, str(error))
    elif not _is_empty(field.value):
        state.note(field.line, f'site.{field.key} must be a mapping, such as `{example}`')
    return YamlList(tuple(items), field.line)


def _footprint(tree: Tree, path: str) -> RobotShape | None:
    """Read a footprint that is a list, or a text as in Nav2. An empty one is None, as in Nav2."""

    def flat(item: Tree) -> str:
        if isinstance(item, YamlList):
            return f'[{", ".join(map(flat, item.items))}]'
        return '{}' if isinstance(item, Fields) else '' if item.empty else item.text

    given = flat(tree)
    try:
        return None if given.replace(' ', '') in ('', '[]') else footprint_from(given)
    except ValueError as error:
        raise ValueError(f'{path}: {error}') from None


def _footprint_text(field: YamlField, state: ReadingState) -> Text:
    try:
        shape = _footprint(field.value, 'site.footprint')
    except ValueError as error:
        state.note(field.line, str(error))
        shape = None
    return _quoted(shape.text() if shape else '', field.line)


def _without_robot_sizes(tree: Fields, state: ReadingState) -> tuple[Fields, list[Text]]:
    """Remove the `site` of each robot, and return the entries of `site.sizes` that replace them."""
    robots = tree.get('robots')
    if robots is None or not isinstance(robots.value, YamlList):
        return tree, []
    items = list(robots.value.items)
    sizes = []
    for number, robot in enumerate(items):
        if not isinstance(robot, Fields) or (own := robot.get(SITE.key)) is None:
            continue
        items[number] = replace(robot, fields=tuple(each for each in robot if each is not own))
        name = robot.get('name')
        try:
            shape = _own_shape(own.value, f'robots[{number}].site')
        except ValueError as error:
            state.note(own.line, str(error))
            continue
        if name is not None and isinstance(name.value, Text):
            sizes.append(_quoted(f'{name.value.text} {shape.text()}', own.line))
    return _with_value(tree, robots, replace(robots.value, items=tuple(items))), sizes


def _own_shape(tree: Tree, path: str) -> RobotShape:
    fields = {each.key: each.value for each in tree} if isinstance(tree, Fields) else {}
    if fields.keys() <= set(_SIZE_KEYS):
        if 'footprint' in fields and (
            shape := _footprint(fields['footprint'], f'{path}.footprint')
        ):
            return shape
        if 'robot_radius' in fields:
            radius_m = read_value(_RADIUS, fields['robot_radius'], f'{path}.robot_radius')
            return RobotShape(float(str(radius_m)))
    raise ValueError(f'{path} must have `robot_radius` or `footprint`; all robots share the rest')


def _with_sizes(section: Fields, sizes: list[Text]) -> Fields:
    if not sizes:
        return section
    given = section.get('sizes')
    if given is None:
        added = YamlField('sizes', YamlList(tuple(sizes), sizes[0].line), sizes[0].line)
        return replace(section, fields=(*section.fields, added))
    if not isinstance(given.value, YamlList):
        # The reader reports this.
        return section
    return _with_value(section, given, replace(given.value, items=(*given.value.items, *sizes)))


def _is_empty(tree: YamlList | Text) -> bool:
    return not tree.items if isinstance(tree, YamlList) else tree.empty


def _with_value(fields: Fields, field: YamlField, value: Tree) -> Fields:
    """Return a copy of a mapping in which one field has another value."""
    changed = replace(field, value=value)
    return replace(fields, fields=tuple(changed if each is field else each for each in fields))


def _location(entry: YamlField) -> Location:
    """Read `name: [x, y]` or `name: {at: [x, y], ...}`; raise ValueError if it is invalid."""
    path = f'site.locations.{entry.key}'
    fields = {'at': entry.value}
    if isinstance(entry.value, Fields):
        fields = {each.key: each.value for each in entry.value}
    for key in fields:
        if key not in _KEYS:
            hint = did_you_mean(key, _KEYS) or f'; known here: {", ".join(_KEYS)}'
            raise ValueError(f'{path}.{key}: unknown key{hint}')
    at = fields.get('at')
    if not isinstance(at, YamlList) or len(at.items) not in (2, 3):
        raise ValueError(
            f'{path} must be `[x, y]`, `[x, y, yaw]` or `{{at: [x, y], heading: 90 deg}}`'
        )
    x, y = (_metres(each, path) for each in at.items[:2])
    headings = [_heading_rad(each, f'the yaw of {path}') for each in at.items[2:]]
    if 'heading' in fields:
        headings.append(_heading_rad(fields['heading'], f'{path}.heading'))
    if len(headings) > 1:
        raise ValueError(f'{path} has both a yaw and a heading')
    charger, parking = (
        key in fields and bool(read_value(_FLAG, fields[key], f'{path}.{key}'))
        for key in ('charger', 'parking')
    )
    return Location(canonical(entry.key), x, y, next(iter(headings), None), charger, parking)


def _area(entry: YamlField) -> NoParkingArea:
    path = f'site.no_parking.{entry.key}'
    if not isinstance(entry.value, YamlList) or len(entry.value.items) != 4:
        raise ValueError(f'{path} must be two opposite corners, as `[x, y, x, y]`')
    corners = FloorRectangle(*(_metres(each, path) for each in entry.value.items))
    return NoParkingArea(entry.key, corners)


def _metres(tree: Tree, path: str) -> float:
    return float(str(read_value(_METRES, tree, path)))


def _heading_rad(tree: Tree, path: str) -> float:
    return heading_from(tree.text if isinstance(tree, Text) else '', path)


def heading_from(text: str, path: str) -> float:
    """Return an angle such as `90 deg` in rad; a ValueError calls it `path`."""
    match = _ANGLE.fullmatch(text.strip())
    if match is None:
        raise ValueError(f'{path} must be an angle, such as `90 deg` or `1.57 rad`')
    number, unit = match.group('number', 'unit')
    angle_rad = float(number) if unit in (None, 'rad') else math.radians(float(number))
    if abs(angle_rad) > _HEADING_MAX_RAD:
        hint = '' if unit else f'; a number is in rad, so write `{number} deg`'
        raise ValueError(f'{path} is {match.group()}, which is more than a full turn{hint}')
    return angle_rad


def _complete(draft: SwarmDraft, state: ReadingState) -> SwarmDraft:
    """Make the paths absolute. Only nodes need the files, so a station may lack them."""
    settings = dict(draft.sections[SITE.key])
    for parameter in SITE.parameters:
        setting = settings.get(parameter.name)
        if not (parameter.file and setting and setting.value):
            continue
        try:
            absolute = resolve(text(setting), state.folder)
            settings[parameter.name] = replace(setting, value=str(absolute))
        except ValueError as error:
            state.note(setting.line, f'{setting.path} is "{setting.value}", but {error}')
    changed_lines = [
        setting.line
        for parameter in SITE.parameters
        if (setting := settings.get(parameter.name)) and setting.value != parameter.default
    ]
    has_map = 'map' in settings and bool(settings['map'].value)
    # An invalid `site.map` has been reported already.
    if changed_lines and not has_map and 'site.map' not in state.unread:
        state.note(min(changed_lines), 'site.map: missing; give the Nav2 map file of the site')
    return replace(draft, sections={**draft.sections, SITE.key: settings})


def _summary(swarm: Swarm) -> Iterator[str]:
    settings = site_settings(swarm)
    if (site := settings.load()) is not None:
        from swarm_consensus.features.fleet.site.summary import site_summary

        yield from site_summary(site, swarm)
    if settings.right_of_way and settings.margin < MARGIN_MIN_M:
        yield f'warning: robots on routes can touch if site.margin is below {MARGIN_MIN_M} m'


_TABLE = ParameterTable('Section `site`', SITE, '[site.md](site.md) explains them.', rank=69)
SCHEMA = YamlSchema(
    sections=(SITE,),
    tables=(_TABLE,),
    prepare=_prepare,
    complete=_complete,
    summary=_summary,
    consensus=lambda swarm, robot: site_parameters(swarm),
    owned=FROM_SITE,
)
