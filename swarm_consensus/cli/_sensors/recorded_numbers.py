"""The measurements of a subject of numbers in a recording, and its reference."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from swarm_consensus.cli._feed.bag import BagReader
from swarm_consensus.cli._sensors.entries import SensorEntry, recorded_readings
from swarm_consensus.cli._support.recorded_beliefs import opened_recording
from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.base.graph.topic_names import resolve_topic
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.belief_problems import own_belief_problem
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.decide.values.estimates import DEVIATION_MIN, measured_pairs
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.serialized import measurement_from_serialized
from swarm_consensus.core.settings.swarm import Swarm, Values
from swarm_consensus.features.measurements.manifest import MEASUREMENT_NODE
from swarm_consensus.operations.calibration.examples import CalibrationError, Note
from swarm_consensus.operations.calibration.numbers.errors import NumberSeries
from swarm_consensus.operations.calibration.numbers.study import (
    NumberTarget,
    read_reference,
    series_of,
    takes_deviation,
)

MEASUREMENT_TYPE = 'swarm_consensus/msg/Measurement'
# Lets a reader accept a message without a variance, and hides none.
_LEAST_DEVIATION = 1e3 * DEVIATION_MIN
_LEAST_DEVIATION_M = 1e-3

# By time, the values and their deviations.
_Rows = dict[float, tuple[list[float], list[float]]]


def recorded_numbers(
    path: Path, swarm: Swarm, target: NumberTarget, reference: Path | str, note: Note
) -> tuple[dict[str, NumberSeries], NumberSeries]:
    """
    Return the series of each robot that has one, and that of the reference.

    :param reference: a table, or a topic of the recording with a standard type.
    :raises CalibrationError: the recording is damaged, or lacks the data.
    """
    specs = compose(swarm)
    sensors = [
        SensorEntry(_with_least_deviation(spec, target))
        for spec in specs
        if (spec.executable, spec.parameters.get('subject'))
        == (MEASUREMENT_NODE, target.policy.name)
    ]
    truths = [] if isinstance(reference, Path) else [_reference_entry(swarm, target, reference)]
    readings: dict[SensorEntry, _Rows] = {entry: {} for entry in (*sensors, *truths)}
    with opened_recording(path) as bag:
        start_s = bag.start_ns / SECOND
        for entry, logged_ns, reading in recorded_readings(bag, readings):
            readings[entry][(logged_ns - bag.start_ns) / SECOND] = reading
        robots = {entry.spec.robot: readings[entry] for entry in sensors}
        others = [x for x in specs if x.executable == CONSENSUS_NODE and x.robot not in robots]
        robots |= _published(bag, others, target)
    for entry, rows in readings.items():
        if not rows:
            problem = f'{entry.topic} gives no numbers: {entry.problem or "it has no readings"}'
            if entry.is_wrong or entry in truths:
                raise CalibrationError(problem)
            note(problem)
    measured = {robot: series_of(rows) for robot, rows in robots.items() if rows}
    if not measured:
        raise CalibrationError(f'{path} has no measurement of "{target.policy.name}"')
    if isinstance(reference, Path):
        return measured, read_reference(reference, target.policy, start_s)
    return measured, series_of(readings[truths[0]])


def _least_deviations(target: NumberTarget) -> Values:
    is_geodetic = (quantity.metres_per_unit for quantity in target.policy.numbers)
    return {'deviation': [_LEAST_DEVIATION_M if x else _LEAST_DEVIATION for x in is_geodetic]}


def _with_least_deviation(spec: NodeSpec, target: NumberTarget) -> NodeSpec:
    if not takes_deviation(spec.parameters):
        return spec
    return replace(spec, parameters={**spec.parameters, **_least_deviations(target)})


def _reference_entry(swarm: Swarm, target: NumberTarget, topic: str) -> SensorEntry:
    keys = swarm.subjects[target.policy.name]
    shared = {key: keys[key] for key in ('numbers', 'frame') if key in keys}
    angles = [quantity.name for quantity in target.policy.numbers if quantity.is_angle]
    values = {**shared, **_least_deviations(target), 'angles': angles}
    spec = next(spec for spec in compose(swarm) if spec.executable == CONSENSUS_NODE)
    try:
        return SensorEntry(replace(spec, parameters={**values, 'topic': f'/{topic.lstrip("/")}'}))
    except ValueError as error:
        raise CalibrationError(f'--{error}') from error


def _published(bag: BagReader, specs: Iterable[NodeSpec], target: NumberTarget) -> dict[str, _Rows]:
    """Return the messages on the robots' topics `measurement`, as from a model or a program."""
    policy = target.policy
    policies = Policies((policy,))
    robots = {(resolve_topic(spec, 'measurement'), MEASUREMENT_TYPE): spec.robot for spec in specs}
    fitted = {target.robots[index] for entry in target.classifiers for index in entry.robots}
    found: dict[str, _Rows] = {}
    for topic, logged_ns, data in bag.records(robots):
        seen = measurement_from_serialized(data, 0, policies)
        if not isinstance(seen, BeliefSeen) or seen.subject != policy.name:
            continue
        if not own_belief_problem(seen, policy):
            values, stated = map(list, zip(*measured_pairs(seen.log_likelihood), strict=True))
            # A model has published the `deviation` that is to be replaced.
            deviations = [0.0] * len(values) if robots[topic] in fitted else stated
            rows = found.setdefault(robots[topic], {})
            rows[(logged_ns - bag.start_ns) / SECOND] = values, deviations
    return found
