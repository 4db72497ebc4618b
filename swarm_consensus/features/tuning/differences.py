"""Compares a swarm.yaml with the policies and calibrations in force."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from swarm_consensus.core.decide.policy.settings import default_expiry_s, dependent_defaults
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.tuning.changes import DEFAULT_KEYS, needs_restart
from swarm_consensus.features.tuning.finding_kinds import POLICY_DIFFERS, POLICY_NEEDS_RESTART
from swarm_consensus.features.tuning.listing import PolicyDifference, PolicyListing, SubjectPolicy
from swarm_consensus.features.tuning.model_differences import model_differences

RESTART = 'give all robots this file, and restart them'


def policy_differences(swarm: Swarm, listing: PolicyListing) -> list[PolicyDifference]:
    """
    Return where a file differs from the listing of a robot.

    :raises ValueError: the robot belongs to another swarm.
    """
    require_same_swarm(swarm, listing)
    differences: list[PolicyDifference] = []
    for subject in sorted({*swarm.subjects, *listing.subjects}):
        if subject in swarm.subjects and subject in listing.subjects:
            differences += _of_subject(swarm, subject, listing.subjects[subject])
        else:
            side = 'file' if subject in swarm.subjects else 'swarm'
            text = f'subjects.{subject} is only in the {side}'
            differences.append(PolicyDifference((subject,), text))
    return [*differences, *model_differences(swarm, listing)]


def require_same_swarm(swarm: Swarm, listing: PolicyListing) -> None:
    """Raise ValueError if the robot of a listing belongs to another swarm than the file."""
    if listing.swarm != swarm.name:
        raise ValueError(f'{listing.robot} belongs to the swarm {listing.swarm}, not {swarm.name}')


def policy_findings(swarm: Swarm, listing: PolicyListing) -> Iterator[Finding]:
    """Yield the result of `policy_differences` as findings."""
    differences = policy_differences(swarm, listing)
    robots = (listing.robot,)
    if texts := [found.text for found in differences if not found.needs_restart]:
        fix = 'run `swarm tune swarm.yaml` with this file, or correct it'
        yield POLICY_DIFFERS.finding('; '.join(texts), fix, robots=robots)
    if texts := [found.text for found in differences if found.needs_restart]:
        yield POLICY_NEEDS_RESTART.finding('; '.join(texts), RESTART, robots=robots)


def held_subjects(differences: Sequence[PolicyDifference]) -> set[str]:
    """Return the subjects that need a restart, or share a changed detector with one that does."""
    held = {subject for found in differences if found.needs_restart for subject in found.subjects}
    while True:
        linked = [found.subjects for found in differences if held.intersection(found.subjects)]
        if held.issuperset(subject for subjects in linked for subject in subjects):
            return held
        held.update(*linked)


def requested_keys(differences: Iterable[PolicyDifference]) -> dict[str, dict[str, Any]]:
    """Return the request of `tune` that removes these differences, and changes no other key."""
    request: dict[str, dict[str, Any]] = {}
    for found in differences:
        for name, keys in found.request.items():
            request.setdefault(name, {}).update(keys)
    return request


def _of_subject(swarm: Swarm, subject: str, running: SubjectPolicy) -> Iterator[PolicyDifference]:
    given = swarm.subjects[subject]
    keys: dict[str, Any] = {**DEFAULT_KEYS, **dependent_defaults(given), **given}
    # A file has no labels if they come from a model that this machine lacks.
    if 'labels' in keys and labels_hash(keys['labels']) not in running.labels_hashes:
        text = f'subjects.{subject}.labels differ between the file and the swarm'
        yield PolicyDifference((subject,), text)
    settings = next(each.settings for each in swarm.source.subjects if each.name.value == subject)
    for key, listed in running.keys.items():
        # A robot's profile has tuples where the file has lists.
        in_force = list(listed) if isinstance(listed, tuple) else listed
        if key == 'expires_after' and running.has_default_expiry:
            # It will follow the file's `evidence_age_max`.
            in_force = default_expiry_s(keys)
        wanted = keys.get(key, in_force)
        if wanted != in_force:
            text = _both(f'subjects.{subject}.{key}', wanted, in_force)
        elif key in running.disputed_keys:
            text = f'subjects.{subject}.{key} differs between the files of the robots'
        else:
            continue
        # A derived value is never tuned, or it would stay when the robots' nodes change.
        is_derived = key in settings and settings[key].is_derived
        is_written = key in settings and not is_derived
        if not is_written and key in running.overridden and running.overridden[key] == wanted:
            yield PolicyDifference((subject,), text, {subject: {key: None}})
        elif is_derived or needs_restart(key, wanted, running.keys):
            yield PolicyDifference((subject,), text)
        else:
            yield PolicyDifference((subject,), text, {subject: {key: wanted}})


def _both(name: str, in_file: object, in_force: object) -> str:
    return f'{name} (file = {in_file}, swarm = {in_force})'
