"""Compares the calibrated keys of a swarm.yaml with those in force on all robots."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.decide.policy.fitted_keys import PIXEL_KEYS, FittedValue, shown
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.tuning.checks import FITTED_DEFAULTS, node_calibrations
from swarm_consensus.features.tuning.listing import (
    ModelCalibration,
    PolicyDifference,
    PolicyListing,
)
from swarm_consensus.features.tuning.settings import NodeCalibration
from swarm_consensus.inference.pushed.offers import FILE_SETTINGS

# Stands for the names of the robots, until equal differences are joined.
_ROBOTS = '\0'


def model_differences(swarm: Swarm, listing: PolicyListing) -> list[PolicyDifference]:
    """Return where the file differs from the nodes of the robots that the listing knows."""
    found = []
    for robot, node in _nodes(swarm, listing):
        if robot not in listing.unknown_robots:
            running = listing.calibrations[robot].get(node.node)
            differences = _of_node(robot, node, running, _is_protected(node, listing))
            found += [(robot, difference) for difference in differences]
    return _joined(found)


def unconfirmed_keys(swarm: Swarm, listing: PolicyListing) -> list[PolicyDifference]:
    """
    Return the keys to set for robots whose files are not known, such as those that are off.

    Their files may have any value. So they get the keys that the file sets, that the log holds with
    another value, or that change on another robot.
    """
    changing = {
        (place.partition('/')[2], key)
        for difference in model_differences(swarm, listing)
        for place, keys in difference.request.items()
        for key in keys
    }
    found = []
    for robot, node in _nodes(swarm, listing):
        if robot not in listing.unknown_robots or _is_protected(node, listing):
            continue
        tuned = listing.calibrations[robot].get(node.node)
        in_log = tuned.keys if tuned and tuned.fingerprint == node.fingerprint else {}
        for key, wanted in node.fitted.keys.items():
            is_set = wanted != FITTED_DEFAULTS[key] or key in in_log
            if (is_set or (node.node, key) in changing) and wanted != in_log.get(key):
                text = (
                    f'{key} of {node.node} on {_ROBOTS} (file = {shown(wanted)}, robot not heard)'
                )
                keys = {key: wanted, **_fitted_together(node, key)}
                found.append((robot, _tuning(robot, node, text, keys)))
    return _joined(found)


def _nodes(swarm: Swarm, listing: PolicyListing) -> Iterator[tuple[str, NodeCalibration]]:
    for robot in swarm.robots:
        if robot.name in listing.calibrations:
            yield from ((robot.name, node) for node in node_calibrations(swarm, robot))


def _is_protected(node: NodeCalibration, listing: PolicyListing) -> bool:
    subjects = listing.subjects
    return any(subjects[name].is_protected for name in node.subjects if name in subjects)


def _of_node(
    robot: str, node: NodeCalibration, running: ModelCalibration | None, is_protected: bool
) -> Iterator[PolicyDifference]:
    where = f'{node.node} on {_ROBOTS}'
    if running is None:
        # Without fitted keys there is nothing to apply, and the node may be started by hand.
        if any(wanted != FITTED_DEFAULTS[key] for key, wanted in node.fitted.keys.items()):
            yield PolicyDifference(node.subjects, f'{where} is only in the file')
        return
    if running.fingerprint != node.fingerprint or running.keys.keys() != node.fitted.keys.keys():
        text = f'the model or preprocessing of {where} differs between the file and the swarm'
        yield PolicyDifference(node.subjects, text)
        return
    for key, wanted in node.fitted.keys.items():
        if wanted == running.keys[key]:
            continue
        text = f'{key} of {where} (file = {shown(wanted)}, swarm = {shown(running.keys[key])})'
        if running.is_pushed and key in FILE_SETTINGS:
            advice = f'it runs a pushed file, which takes `swarm models push --set {key}=...`'
            yield PolicyDifference(node.subjects, f'{text}; {advice}')
        elif is_protected:
            yield PolicyDifference(node.subjects, f'{text}; its subject tolerates lying robots')
        else:
            keys: dict[str, FittedValue | None] = {key: wanted, **_fitted_together(node, key)}
            in_file = running.keys | running.overridden
            is_as_started = all(in_file[each] == keys[each] for each in keys)
            is_released = is_as_started and wanted == FITTED_DEFAULTS[key]
            yield _tuning(robot, node, text, dict.fromkeys(keys) if is_released else keys)


def _fitted_together(node: NodeCalibration, key: str) -> dict[str, FittedValue]:
    """Return the keys that are tuned with this one: a temperature holds for one preprocessing."""
    together = ('temperature', *PIXEL_KEYS)
    keys = node.fitted.keys
    return {each: keys[each] for each in together if each in keys} if key in together else {}


def _tuning(
    robot: str, node: NodeCalibration, text: str, keys: Mapping[str, FittedValue | None]
) -> PolicyDifference:
    of_node: dict[str, Any] = {'fingerprint': node.fingerprint, **keys}
    return PolicyDifference(node.subjects, text, {f'{robot}/{node.node}': of_node})


def _joined(found: list[tuple[str, PolicyDifference]]) -> list[PolicyDifference]:
    """Join the differences that read the same for several robots."""
    groups = defaultdict(list)
    for robot, difference in found:
        groups[difference.subjects, difference.text].append((robot, difference))
    return [
        replace(
            group[0][1],
            text=text.replace(_ROBOTS, listed([robot for robot, _ in group])),
            request={place: keys for _, each in group for place, keys in each.request.items()},
        )
        for (_, text), group in groups.items()
    ]
