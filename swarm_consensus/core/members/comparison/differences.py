"""
Turns the profiles of several robots into findings.

Each robot is compared with a reference: the first by name of the voters that have the most common
value. So all robots word a difference alike, and the views show it once.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence

from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import (
    MODELS_DIFFER,
    SETTINGS_DIFFER,
    VERSIONS_DIFFER,
)
from swarm_consensus.core.loop.values.profile import Profile
from swarm_consensus.core.settings.consensus import feature_groups

# Every robot reports itself, so the views lose nothing by this limit.
PEERS_SHOWN = 4
KEYS_SHOWN = 8
CHARACTERS_SHOWN = 80
HASH_CHARACTERS_SHOWN = 12


def differences(
    profiles: Mapping[str, Profile], voters: Collection[str], own: str
) -> Iterator[Finding]:
    """
    Yield at most one finding of each kind for each robot.

    :param own: name of this robot, which is among `profiles`.
    """
    for compare in (_setting_differences, _model_differences, _version_differences):
        found = dict(compare(profiles, voters))
        shown = sorted(found, key=lambda robot: (robot != own, robot))[: PEERS_SHOWN + 1]
        yield from (found[robot] for robot in sorted(shown))


def _reference_value(values: Mapping[str, object], voters: Collection[str]) -> str:
    robots = sorted([robot for robot in values if robot in voters] or values)
    held = [values[robot] for robot in robots]
    return max(robots, key=lambda robot: held.count(values[robot]))


def _setting_differences(
    profiles: Mapping[str, Profile], voters: Collection[str]
) -> Iterator[tuple[str, Finding]]:
    absent = {k: v for group in feature_groups().values() for k, v in group.content_absent.items()}
    settings = {robot: {**absent, **profile.settings} for robot, profile in profiles.items()}
    reference = _reference_value(settings, voters)
    usual = settings[reference]
    for robot, own in settings.items():
        # A key on only one side is of another release, or of a name that its list reports.
        keys = [
            f'{_printable(key)} {_describe_change(value, usual[key])}'
            for key, value in sorted(own.items())
            if usual.get(key, value) != value
        ]
        if keys:
            text = f'the settings of {robot} differ from those of {reference} ({_joined(keys)})'
            fix = 'give all robots the same swarm.yaml, and restart those that had another'
            yield robot, SETTINGS_DIFFER.finding(text, fix)


def _model_differences(
    profiles: Mapping[str, Profile], voters: Collection[str]
) -> Iterator[tuple[str, Finding]]:
    # A model may have two entries; its pair of hashes identifies it.
    found: dict[str, dict[tuple[str, str], str]] = {}
    for entry in sorted({entry for profile in profiles.values() for entry in profile.models}):
        hashes = {
            r: profile.models[entry] for r, profile in profiles.items() if entry in profile.models
        }
        reference = _reference_value(hashes, voters)
        usual = hashes[reference]
        for robot, other in hashes.items():
            if other != usual:
                text = f'{_printable(entry)} is {_hash(other)}, on {reference} {_hash(usual)}'
                found.setdefault(robot, {}).setdefault((other, usual), text)
    for robot, models in found.items():
        text = f'the models of {robot} differ ({_joined(list(models.values()))})'
        fix = 'give all robots the same model file, and restart those that had another'
        yield robot, MODELS_DIFFER.finding(text, fix)


def _version_differences(
    profiles: Mapping[str, Profile], voters: Collection[str]
) -> Iterator[tuple[str, Finding]]:
    releases = {
        r: (profile.version, profile.commit) for r, profile in profiles.items() if profile.version
    }
    if not releases:
        return
    reference = _reference_value(releases, voters)
    usual = releases[reference]
    for robot, release in releases.items():
        if any(one and other and one != other for one, other in zip(release, usual, strict=True)):
            one, other = (_printable(' '.join(filter(None, parts))) for parts in (release, usual))
            text = f'the version of {robot} ({one}) differs from that of {reference} ({other})'
            yield robot, VERSIONS_DIFFER.finding(text, 'update all robots to the same release')


def _describe_change(value: object, usual: object) -> str:
    if not (isinstance(value, tuple) and isinstance(usual, tuple)):
        return f'is {_printable(value)}, not {_printable(usual)}'
    more = set(value) - set(usual)
    fewer = set(usual) - set(value)
    found = [
        f'{verb} {listed([_printable(item) for item in items])}'
        for verb, items in (('also has', more), ('lacks', fewer))
        if items
    ]
    return ' and '.join(found) or 'has another order'


def _hash(sha256: str) -> str:
    return f'sha256:{_printable(sha256[:HASH_CHARACTERS_SHOWN])}' if sha256 else 'unreadable'


def _joined(texts: Sequence[str]) -> str:
    more = len(texts) - KEYS_SHOWN
    return '; '.join(texts[:KEYS_SHOWN]) + (f'; and {more} more' if more > 0 else '')


def _printable(value: object) -> str:
    """Return a peer's value as short, printable text."""
    text = str(value).lower() if isinstance(value, bool) else str(value)
    return ''.join(filter(str.isprintable, text[:CHARACTERS_SHOWN])) or '""'
