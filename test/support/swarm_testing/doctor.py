"""Runs `swarm doctor` as a process of its own, and returns what it found."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
import json
import os
from pathlib import Path
import subprocess
import sys
from typing import Any

from swarm_consensus.core.health.finding import Finding, findings_from_text
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup

_SUPPORT = str(Path(__file__).parents[1])


@dataclass(frozen=True)
class DoctorOutput:
    """The parsed output of `swarm doctor --json`."""

    findings: tuple[Finding, ...]
    unexamined: tuple[str, ...]
    heard: tuple[str, ...]

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> DoctorOutput:
        """Return the output, given its JSON data."""
        findings = findings_from_text(json.dumps(data['findings']))
        return cls(findings, tuple(data['unexamined']), tuple(data['heard']))

    @property
    def codes(self) -> list[str]:
        """Return the code of each finding, sorted."""
        return sorted(each.code for each in self.findings)


def doctor(
    *words: str | Path,
    prefix: Sequence[str] = (),
    environment: Mapping[str, str] | None = None,
    ignore: Sequence[str] = ('disk-temporary', 'swarm-open', 'node-open'),
    middleware: str = '',
    capture: Path | None = None,
) -> DoctorOutput:
    """
    Run the doctor with these arguments, and check that its exit code matches its findings.

    :param prefix: a command that runs it, such as `ip netns exec NAME`.
    :param environment: its whole environment; None is that of the test.
    :param ignore: codes to leave out. The robots of tests have temporary directories, and those
        on several hosts are open. A probe may keep the DDS profile of an earlier test.
    :param middleware: a middleware that is not installed; the doctor is told that it is in use.
    :param capture: a file for the inputs of the diagnosis; see doctor_views.py.
    """
    variables = dict(os.environ if environment is None else environment)
    options = [f'--middleware={middleware}'] if middleware else []
    options += [f'--capture={capture}'] if capture else []
    module = 'swarm_consensus.cli.main'
    if options:
        module = 'swarm_testing.doctor_program'
        paths = filter(None, (variables.get('PYTHONPATH'), _SUPPORT))
        variables['PYTHONPATH'] = os.pathsep.join(paths)
    command = [sys.executable, '-m', module, 'doctor', '--json', *options]
    command += [f'--ignore={code}' for code in ignore]
    command += map(str, words)
    code, data = _run([*prefix, *command], variables) if prefix else _fork(command, variables)
    output = DoctorOutput.from_json(data)
    assert bool(code) == bool(set(output.codes) - {'swarm-open'}), (code, output)
    return output


def _run(command: Sequence[str], environment: Mapping[str, str]) -> tuple[int, Any]:
    """Return the exit code and the JSON data of a command, which prints nothing else to stdout."""
    result = subprocess.run(
        command, env=environment, capture_output=True, text=True, timeout=WAIT_S
    )
    assert result.stdout.startswith('{'), result.stdout + result.stderr
    return result.returncode, json.loads(result.stdout)


def _fork(command: Sequence[str], environment: Mapping[str, str]) -> tuple[int, Any]:
    """Like `_run`, but from the fork server, which saves the imports and mixes stderr in."""
    with ProcessGroup(environment) as group:
        process = group.start(command, 'doctor')
        code = process.wait()
    output = f'\n{process.output}'
    assert '\n{' in output and 'Traceback' not in output, output
    data, _ = json.JSONDecoder().raw_decode(output, output.index('\n{') + 1)
    return code, data
