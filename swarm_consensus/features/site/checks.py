"""The section `site` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
import math
import re

from swarm_consensus.core.base.parameter import Parameter, Value
from swarm_consensus.core.settings.draft import ReadingState, SwarmDraft, text
from swarm_consensus.core.settings.problems import did_you_mean
from swarm_consensus.core.settings.scalars import read_value
from swarm_consensus.core.settings.schema import ParameterTable, Section, YamlSchema
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_paths import resolve
from swarm_consensus.core.settings.yaml_tree import Fields, Text, Tree, YamlField, YamlList
from swarm_consensus.features.site.locations import Location
from swarm_consensus.features.site.settings import MARGIN_MIN_M, SITE_PARAMETERS, SiteSettings

SITE = Section(
    'site',
    'The floor plan, the size of the robots, and named locations.',
    tuple(replace(p, name=p.name.removeprefix(SiteSettings.prefix)) for p in SITE_PARAMETERS),
    rank=29,
)
# For `Section.owned` of the nodes that get the site.
FROM_SITE = {SiteSettings.prefix + each.name: f'site.{each.name}' for each in SITE.parameters}

_KEYS = ('at', 'heading', 'charger')
_METRES = Parameter(
    '', 0.0, 'A coordinate in the frame of the map.', unit='m', minimum=-1e8, maximum=1e8
)
_CHARGER = Parameter('', False, 'Whether robots can charge here.')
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
    """Rewrite the mapping of locations as the list that the nodes take."""
    site = tree.get(SITE.key)
    if site is None or not isinstance(site.value, Fields):
        return tree
    field = site.value.get('locations')
    if field is None:
        return tree
    items = []
    if isinstance(field.value, Fields):
        for entry in field.value:
            try:
                location = _location(entry)
                items.append(Text(location.text(), quoted=True, empty=False, line=entry.line))
            except ValueError as error:
                state.note(entry.line, str(error))
    elif not _is_empty(field.value):
        state.note(field.line, 'site.locations must be a mapping, such as `dock: [1.0, 2.5]`')
    section = _with_value(site.value, field, YamlList(tuple(items), field.line))
    return _with_value(tree, site, section)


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
    if not isinstance(at, YamlList) or len(at.items) != 2:
        raise ValueError(f'{path} must be `[x, y]` or `{{at: [x, y], heading: 90 deg}}`')
    x, y = (float(str(read_value(_METRES, each, path))) for each in at.items)
    heading = None
    if 'heading' in fields:
        heading = _heading_rad(fields['heading'], f'{path}.heading')
    charger = False
    if 'charger' in fields:
        charger = bool(read_value(_CHARGER, fields['charger'], f'{path}.charger'))
    return Location(entry.key, x, y, heading=heading, charger=charger)


def _heading_rad(tree: Tree, path: str) -> float:
    match = _ANGLE.fullmatch(tree.text.strip()) if isinstance(tree, Text) else None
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
        from swarm_consensus.features.site.problems import site_summary

        yield from site_summary(site, len(swarm.robots))
    if settings.right_of_way and settings.margin < MARGIN_MIN_M:
        yield f'warning: robots on routes can touch if site.margin is below {MARGIN_MIN_M} m'


_TABLE = ParameterTable(
    'Section `site`', SITE.parameters, 'Nodes get these as `site_<name>`. See site.md.', rank=69
)
SCHEMA = YamlSchema(
    sections=(SITE,),
    tables=(_TABLE,),
    prepare=_prepare,
    complete=_complete,
    summary=_summary,
    consensus=lambda swarm, robot: site_parameters(swarm),
    owned=FROM_SITE,
)
