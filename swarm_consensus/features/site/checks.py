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
_METRES = Parameter('', 0.0, 'A coordinate in the frame of the map.', 'm', -1e8, 1e8)
_CHARGER = Parameter('', False, 'Whether robots can charge here.')
_ANGLE = re.compile(r'([+-]?(?:\d+\.?\d*|\.\d+))\s*(deg|\u00b0|rad)?')


def site_parameters(swarm: Swarm) -> dict[str, Value]:
    """Return the parameters that give a node the site; none if the swarm has no site."""
    given = swarm.site if swarm.site.get('map') else {}
    return {SiteSettings.prefix + key: each for key, each in given.items() if each not in ('', [])}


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
    given, items = field.value, []
    if isinstance(given, Fields):
        for entry in given:
            try:
                items.append(Text(_location(entry).text(), True, False, entry.line))
            except ValueError as error:
                state.note(entry.line, str(error))
    elif given.items if isinstance(given, YamlList) else not given.empty:
        state.note(field.line, 'site.locations must be a mapping, such as `dock: [1.0, 2.5]`')
    return _with(tree, site, _with(site.value, field, YamlList(tuple(items), field.line)))


def _with(fields: Fields, field: YamlField, value: Tree) -> Fields:
    changed = replace(field, value=value)
    return replace(fields, fields=tuple(changed if each is field else each for each in fields))


def _location(entry: YamlField) -> Location:
    path = f'site.locations.{entry.key}'
    given = {'at': entry.value}
    if isinstance(entry.value, Fields):
        given = {each.key: each.value for each in entry.value}
    for key in given:
        if key not in _KEYS:
            hint = did_you_mean(key, _KEYS) or f'; known here: {", ".join(_KEYS)}'
            raise ValueError(f'{path}.{key}: unknown key{hint}')
    at = given.get('at')
    if not isinstance(at, YamlList) or len(at.items) != 2:
        raise ValueError(f'{path} must be `[x, y]` or `{{at: [x, y], heading: 90 deg}}`')
    x, y = (float(str(read_value(_METRES, each, path))) for each in at.items)
    heading = _heading(given['heading'], f'{path}.heading') if 'heading' in given else None
    charger = 'charger' in given and read_value(_CHARGER, given['charger'], f'{path}.charger')
    return Location(entry.key, x, y, heading, bool(charger))


def _heading(tree: Tree, path: str) -> float:
    found = _ANGLE.fullmatch(tree.text.strip()) if isinstance(tree, Text) else None
    if found is None:
        raise ValueError(f'{path} must be an angle, such as `90 deg` or `1.57 rad`')
    angle = float(found[1]) if found[2] in (None, 'rad') else math.radians(float(found[1]))
    if abs(angle) > 6.3:
        hint = '' if found[2] else f'; a number is in rad, so write `{found[1]} deg`'
        raise ValueError(f'{path} is {found[0]}, which is more than a full turn{hint}')
    return angle


def _complete(draft: SwarmDraft, state: ReadingState) -> SwarmDraft:
    """Make the paths absolute. Only nodes need the files, so a station may lack them."""
    settings = dict(draft.sections[SITE.key])
    for key in (each.name for each in SITE.parameters if each.file):
        if (setting := settings.get(key)) and setting.value:
            try:
                settings[key] = replace(setting, value=str(resolve(text(setting), state.folder)))
            except ValueError as error:
                state.note(setting.line, f'{setting.path} is "{setting.value}", but {error}')
    changed = [
        setting.line
        for each in SITE.parameters
        if (setting := settings.get(each.name)) and setting.value != each.default
    ]
    if changed and not ('map' in settings and settings['map'].value or 'site.map' in state.unread):
        state.note(min(changed), 'site.map: missing; give the Nav2 map file of the site')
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
