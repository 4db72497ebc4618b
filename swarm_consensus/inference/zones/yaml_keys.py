"""The keys `zone` and `image_zone` of a subject, and the node parameters that follow from them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence

from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.decide.policy.policy import zone_problem
from swarm_consensus.core.decide.policy.settings import EVIDENCE_AGE_MAX_S
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.types import Gossip, Level
from swarm_consensus.core.decide.values.zones import corners_problem
from swarm_consensus.core.settings.draft import EntryDraft, ReadingState, plain_values
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.yaml_tree import Text, Tree, YamlList

# The parameter of inference_node for each key.
POLYGON_KEYS = {'zone': 'zones', 'image_zone': 'image_zones'}
# An answer outlasts its evidence only by the time that a report of support may take.
EXPIRY_MARGIN_S = 0.5


def flat_corners(tree: Tree, path: str, state: ReadingState) -> Tree:
    """Return a list of corners as a list of their numbers."""
    corners = tree.items if isinstance(tree, YamlList) else ()
    pairs = [x.items for x in corners if isinstance(x, YamlList) and len(x.items) == 2]
    numbers = tuple(number for pair in pairs for number in pair if isinstance(number, Text))
    if not isinstance(tree, YamlList) or len(numbers) != 2 * len(corners):
        state.note(tree.line, f'{path} must be a list of corners, as in [[4, 1], [7, 1], [7, 3]]')
        numbers = ()
    return YamlList(numbers, tree.line)


def polygon_parameters(subjects: Mapping[str, EntryDraft]) -> dict[str, Value]:
    """Return the parameters of a node that answers these subjects, by their names in `detect`."""
    parameters: dict[str, Value] = {}
    for key, parameter in POLYGON_KEYS.items():
        polygons = {name: _corners(subject, key) for name, subject in subjects.items()}
        entries = [f'{name}={" ".join(map(repr, x))}' for name, x in polygons.items() if x]
        if entries:
            parameters[parameter] = entries
    return parameters


def parse_polygons(entries: Iterable[str], parameter: str) -> dict[str, tuple[float, ...]]:
    """Return the corners of each subject in a parameter; raise ValueError if it is invalid."""
    polygons = {}
    for entry in entries:
        name, _, text = entry.partition('=')
        try:
            polygons[name] = tuple(map(float, text.split()))
        except ValueError:
            raise ValueError(f'{parameter} has {entry!r}: write <subject>=<x> <y> ...') from None
        if problem := corners_problem(polygons[name]):
            raise ValueError(f'{parameter}: the polygon of {name!r} {problem}')
    return polygons


def zone_policy(subject: EntryDraft) -> dict[str, Value]:
    """Return the defaults that a `zone` gives its subject."""
    if not _corners(subject, 'zone'):
        return {}
    given = plain_values(subject.settings)
    # One robot that sees a zone is enough, also if it is cut off from the others.
    defaults: dict[str, Value] = {'quorum': '1', 'level': 'fused'}
    if 'evidence_age_max' not in given and given.get('revise') != 'never':
        defaults['expires_after'] = EVIDENCE_AGE_MAX_S + EXPIRY_MARGIN_S
    return defaults


def polygon_problems(subject: EntryDraft, cameras: Sequence[tuple[str, str]]) -> list[Problem]:
    """
    Check the polygon of a subject.

    :param cameras: the section of each node that answers it, and the instance that it answers.
    """
    keys = [key for key in POLYGON_KEYS if _corners(subject, key)]
    if not keys:
        return []
    line = subject.settings[keys[0]].line
    return [Problem(line, f'{subject.path}.{text}') for text in _problems(subject, keys, cameras)]


def _problems(
    subject: EntryDraft, keys: Sequence[str], cameras: Sequence[tuple[str, str]]
) -> Iterator[str]:
    given = plain_values(subject.settings)
    key = keys[0]
    if len(keys) > 1:
        yield 'zone cannot be given together with `image_zone`; use two subjects'
    if not given.get('detect'):
        yield f'{key} needs `detect`, which says what to look for in it'
    if any(section != 'inference' for section, _ in cameras):
        yield (
            f'{key} needs a model under `inference`; give each entry of `detections` or '
            '`measurements` another `subject`'
        )
    if key == 'image_zone':
        if problem := corners_problem(_corners(subject, key)):
            yield f'image_zone {problem}'
        if max(Counter(instance for _, instance in cameras).values(), default=0) > 1:
            yield (
                'image_zone belongs to the image of one camera, but several answer the subject; '
                'give the other entries another `subject`, or use `zone`'
            )
        return
    if 'same_place' in given:
        yield 'zone says what each robot sees; leave out `same_place`'
    level = Level[str(given.get('level', 'fused')).upper()]
    gossip = Gossip(given.get('gossip', 'exact'))
    fusion = str(given.get('fusion', ANY))
    if problem := zone_problem(_corners(subject, key), level=level, fusion=fusion, gossip=gossip):
        yield problem


def _corners(subject: EntryDraft, key: str) -> tuple[float, ...]:
    numbers = subject.settings[key].value if key in subject.settings else ()
    return tuple(map(float, numbers)) if isinstance(numbers, (list, tuple)) else ()
