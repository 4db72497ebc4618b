"""
Recorded views: what `swarm doctor` observed of real robots, stored as YAML and judged again.

This command runs the scenarios and replaces the files; `-k` selects some of them:

    RECORD_DOCTOR_VIEWS=1 .venv/bin/pytest test/node/operations/doctor

A file omits default values, and the parts of a view that no examination reads. It is written only
if it gives the same result as the real run.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import MISSING, Field, dataclass, fields, is_dataclass, replace
from enum import Enum
import os
from pathlib import Path
from typing import Any
from unittest import mock

import msgspec
import yaml

from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.admin.stations.status_values import ONLY_ROBOTS, REASON
from swarm_consensus.operations.doctor.diagnosis import Diagnosis, diagnose
from swarm_consensus.operations.doctor.network.examine import NetworkObservation
from swarm_consensus.operations.doctor.observation import Observation
from swarm_consensus.operations.doctor.statuses import NodeStatus
from swarm_consensus.views.values import SwarmView, WorkView

VIEWS = Path(__file__).parents[2] / 'unit' / 'operations' / 'doctor_views'
# The variables that the examinations read.
_VARIABLES = (
    'RMW_IMPLEMENTATION',
    'ROS_AUTOMATIC_DISCOVERY_RANGE',
    'ROS_DOMAIN_ID',
    'ROS_LOCALHOST_ONLY',
    'ROS_STATIC_PEERS',
)
# Prefixes of the diagnostic values that the examinations read.
_VALUES = ('received', ONLY_ROBOTS, REASON)
_INLINE_CHARACTERS_MAX = 40


@dataclass(frozen=True)
class RecordedFile:
    """The swarm.yaml of a run, and the domains that the run resolved for it."""

    text: str
    domain_id: int
    link_domain_id: int

    def parse(self, directory: Path) -> Swarm:
        """Return the swarm as `swarm doctor` loads it, if the file is in this directory."""
        swarm = parse_swarm(self.text, directory / 'swarm.yaml', robots=[])
        network = replace(
            swarm.network, domain_id=self.domain_id, link_domain_id=self.link_domain_id
        )
        return replace(swarm, network=network)


@dataclass(frozen=True)
class RecordedRun:
    """
    The inputs of the diagnosis in one run of `swarm doctor`.

    :param file: None if the doctor ran without a swarm.yaml.
    :param shell: the user's environment; `environment` is the one with the file applied.
    :param ignore: the codes of `--ignore`.
    """

    file: RecordedFile | None
    shell: dict[str, str]
    environment: dict[str, str]
    ignore: tuple[str, ...]
    observation: Observation

    def judge(self, directory: Path) -> Diagnosis:
        """Return the diagnosis; relative paths of the swarm.yaml begin in `directory`."""
        others = {name: text for name, text in os.environ.items() if name not in _VARIABLES}
        with mock.patch.dict(os.environ, others | self.environment, clear=True):
            swarm = self.file.parse(directory) if self.file else None
            return diagnose(swarm, self.observation, self.shell).ignoring(self.ignore)


def capture(
    swarm: Swarm | None, observation: Observation, shell: Mapping[str, str], ignore: Sequence[str]
) -> RecordedRun:
    """Return the run of the doctor in this process, given the arguments of `diagnose`."""
    network = swarm.network if swarm else NetworkSettings()
    file = None
    if swarm:
        file = RecordedFile(swarm.file.read_text(), network.domain_id, network.link_domain_id)
    return RecordedRun(
        file=file,
        shell=_variables(shell),
        environment=_variables(os.environ) | {'RMW_IMPLEMENTATION': middleware.in_use(network)},
        ignore=tuple(ignore),
        observation=_reduced(observation),
    )


def _variables(environment: Mapping[str, str]) -> dict[str, str]:
    return {name: environment[name] for name in _VARIABLES if name in environment}


def _reduced(observation: Observation) -> Observation:
    statuses = {
        robot: [_reduced_status(each) for each in found]
        for robot, found in observation.statuses.items()
    }
    network = observation.network
    return replace(
        observation,
        view=_reduced_view(observation.view),
        statuses=statuses,
        station=observation.station and _reduced_status(observation.station),
        network=network and NetworkObservation(network.survey, _reduced_view(network.view)),
    )


def _reduced_view(view: SwarmView) -> SwarmView:
    return replace(
        view,
        robots=tuple(replace(row, classes=(), sends=None, sees='') for row in view.robots),
        subjects=(),
        decisions=(),
        work=WorkView(),
        alarms=(),
        duties={},
    )


def _reduced_status(status: NodeStatus) -> NodeStatus:
    values = {key: text for key, text in status.values.items() if key.startswith(_VALUES)}
    return replace(status, message='', values=values, received_s=0.0)


def encode(value: Any) -> Any:
    """Return a value as JSON data, without the fields that have their default."""
    if is_dataclass(value):
        changed = (x.name for x in fields(value) if getattr(value, x.name) != _default(x))
        return {name: encode(getattr(value, name)) for name in changed}
    if isinstance(value, Mapping):
        return {key: encode(each) for key, each in value.items()}
    if isinstance(value, set | frozenset):
        return encode(sorted(value))
    if isinstance(value, list | tuple):
        return [encode(each) for each in value]
    if isinstance(value, Enum):
        return value.value
    return round(value, 4) if isinstance(value, float) else value


def _default(field: Field[Any]) -> object:
    return field.default if field.default_factory is MISSING else field.default_factory()


def decode(data: Any) -> RecordedRun:
    """
    Return the run of encoded data.

    :raises ValueError: the data does not fit today's types, so it must be recorded again.
    """
    try:
        run = msgspec.convert(data, RecordedRun)
    except msgspec.ValidationError as error:
        raise ValueError(f'the recorded view is stale: {error}') from error
    _check_fields(data, run, '$')
    return run


def _check_fields(data: Any, value: Any, path: str) -> None:
    """Reject the fields that a class no longer has, which msgspec skips in silence."""
    if is_dataclass(value):
        value = {field.name: getattr(value, field.name) for field in fields(value)}
    if isinstance(data, dict):
        for key, each in data.items():
            if key not in value:
                raise ValueError(f'the recorded view is stale: unknown field `{path}.{key}`')
            _check_fields(each, value[key], f'{path}.{key}')
    elif isinstance(value, list | tuple):
        for index, (each, decoded) in enumerate(zip(data, value, strict=True)):
            _check_fields(each, decoded, f'{path}[{index}]')


def read_view(name: str) -> Any:
    """Return the encoded data of a recorded view."""
    return yaml.load((VIEWS / f'{name}.yaml').read_text(), yaml.CSafeLoader)


def write_view(name: str, data: Any) -> None:
    """Replace a recorded view with encoded data."""
    text = yaml.dump(data, Dumper=_Dumper, sort_keys=False, width=100)
    (VIEWS / f'{name}.yaml').write_text(text)


class _Dumper(yaml.SafeDumper):
    """Writes a row of short values inline, and a text of several lines as a block."""

    def represent_data(self, data: Any) -> yaml.Node:
        node = super().represent_data(data)
        if isinstance(node, yaml.CollectionNode):
            node.flow_style = _is_short(data) or (
                isinstance(data, dict) and all(map(_is_short, data.values()))
            )
        elif isinstance(data, str) and '\n' in data:
            node.style = '|'
        return node


def _is_short(data: Any) -> bool:
    if isinstance(data, list):
        return all(map(_is_short, data))
    if isinstance(data, dict):
        return not data
    return len(str(data)) <= _INLINE_CHARACTERS_MAX
