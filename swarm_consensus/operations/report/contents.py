"""The files of a report. Each lists what it takes, so that new data stays out until it is added."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from importlib.metadata import distributions
import os
from pathlib import Path
import platform
import re
from typing import Any

import msgspec
import yaml

from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.ros.processes.log_file import log_files
from swarm_consensus.core.ros.processes.stacks import stack_files
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.yaml_tree import read_text
from swarm_consensus.operations.doctor.diagnosis import Diagnosis
from swarm_consensus.operations.doctor.text import diagnosis_lines
from swarm_consensus.operations.report.redaction import REMOVED, Redactor, known_secrets

LOG_BYTES_MAX = 1_000_000
_VARIABLES = re.compile(r'(ROS|RMW|RCUTILS|FASTDDS|FASTRTPS|CYCLONEDDS|SWARM_PATCHES)_')
_LIBRARIES = re.compile(
    r'cryptography|cyclonedds|.*zenoh|msgspec|numpy|onnxruntime.*|pynacl|.*rclpy'
)
# The fields of the view that say nothing about what the robots see, decide or do.
_OF_VIEW = (
    *('swarm', 'leader', 'term', 'has_quorum', 'quorum_size', 'robots', 'links', 'parts'),
    *('out_of_reach', 'other_swarms', 'stops', 'link_rows'),
)
# This diagnostic value says what a robot sees.
_DETECTIONS = 'last_detections'


class _PlainDumper(yaml.SafeDumper):
    """Does not quote a text that looks like a number."""

    yaml_implicit_resolvers: dict[Any, Any] = {}  # noqa: RUF012 -- as PyYAML declares it


@dataclass(frozen=True, slots=True)
class ReportFile:
    """One file of the archive; `description` says what it contains."""

    name: str
    description: str
    text: str


def report_files(
    diagnosis: Diagnosis,
    swarm: Swarm | None,
    versions: Sequence[str],
    logs: Sequence[Path],
    shell: Mapping[str, str],
) -> list[ReportFile]:
    """
    Return the files without secrets. The first lists the others, and what is missing.

    :param logs: log files besides those of `swarm up`.
    :param shell: the environment of the user's shell.
    """
    # This loader converts no value, as the reader of swarm.yaml does. Comments are dropped.
    settings = swarm and yaml.load(read_text(swarm.file, str(swarm.file)), yaml.BaseLoader)
    redactor = Redactor(known_secrets(swarm, settings, shell))

    def text(name: str, description: str, lines: Iterator[str] | Sequence[str]) -> ReportFile:
        return ReportFile(name, description, redactor.text('\n'.join(lines) + '\n'))

    def data(name: str, description: str, content: Any) -> ReportFile:
        plain = redactor.data(msgspec.to_builtins(content))
        return ReportFile(name, description, json_text(plain, indent=2) + '\n')

    variables = [f'{name}={shell[name]}' for name in sorted(shell) if _VARIABLES.match(name)]
    files = [
        text('versions.txt', 'the package, ROS, libraries and system', [*versions, *_system()]),
        text('environment.txt', 'the variables of ROS and DDS', variables),
        text('findings.txt', 'the output of `swarm doctor`', diagnosis_lines(diagnosis)),
        data('findings.json', 'the same as JSON', diagnosis.to_json()),
    ]
    missing = []
    if swarm is None:
        missing.append('the settings: no swarm.yaml was given')
    else:
        dumped = yaml.dump(
            redactor.data(settings), Dumper=_PlainDumper, sort_keys=False, allow_unicode=True
        )
        files.append(ReportFile('swarm.yaml', 'the settings, without comments', dumped))
    if diagnosis.statuses:
        view = {name: getattr(diagnosis.view, name) for name in _OF_VIEW}
        files.append(data('status.json', 'robots, leader, links and traffic', view))
        files.append(data('diagnostics.json', 'the status of each node', _statuses(diagnosis)))
    else:
        missing.append('the status: no robot is heard')
    paths = [*(log_files(diagnosis.swarm) if diagnosis.swarm else ()), *logs]
    if not paths:
        missing.append('logs: `swarm up` has left none on this machine; add files with --log')
    for number, path in enumerate([*paths, *stack_files()], 1):
        try:
            files.append(text(f'logs/{number}-{path.name}', f'the end of {path}', [_tail(path)]))
        except OSError as error:
            missing.append(f'the log {path}: {error.strerror}')
    index = [
        f'Made by `swarm report` at {datetime.now(UTC):%F %T} UTC.',
        *(f'  {each.name}: {each.description}' for each in files),
        *(f'not included: {each}' for each in missing),
        f'Keys, tokens and passwords are replaced by {REMOVED}. Memories, stored values, streams '
        'and decisions are not read.',
        'Names, paths, addresses and whatever your own code logs remain: read the files before '
        'you publish them.',
    ]
    return [text('README.txt', 'this list', index), *files]


def _system() -> list[str]:
    found = {
        f'{x.name} {x.version}'
        for x in distributions()
        if _LIBRARIES.fullmatch((x.name or '').lower())
    }
    return [
        f'Python {platform.python_version()}',
        f'system: {platform.platform()}, {os.cpu_count()} CPUs',
        *sorted(found),
    ]


def _statuses(diagnosis: Diagnosis) -> dict[str, Any]:
    return {
        status.name: {
            'level': status.level,
            'message': status.message,
            'values': {key: x for key, x in status.values.items() if key != _DETECTIONS},
        }
        for found in diagnosis.statuses.values()
        for status in found
    }


def _tail(path: Path) -> str:
    """Return the last whole lines of a file: the rest of a cut secret would not be recognized."""
    with path.open('rb') as file:
        start = max(0, os.fstat(file.fileno()).st_size - LOG_BYTES_MAX)
        if start:
            file.seek(start)
        data = file.read(LOG_BYTES_MAX)
    return (data.partition(b'\n')[2] if start else data).decode(errors='backslashreplace').rstrip()
