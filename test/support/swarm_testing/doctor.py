"""Runs `swarm doctor` as a process of its own, and returns what it found."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
import json
from pathlib import Path
import subprocess
import sys

from swarm_consensus.core.health.finding import Finding, findings_from_text
from swarm_testing.patience import WAIT_S


@dataclass(frozen=True)
class DoctorOutput:
    """The parsed output of `swarm doctor --json`."""

    findings: tuple[Finding, ...]
    unexamined: tuple[str, ...]
    heard: tuple[str, ...]

    @property
    def codes(self) -> list[str]:
        """Return the code of each finding, sorted."""
        return sorted(each.code for each in self.findings)


def doctor(
    *words: str | Path,
    prefix: Sequence[str] = (),
    environment: Mapping[str, str] | None = None,
    ignore: Sequence[str] = ('disk-temporary',),
) -> DoctorOutput:
    """
    Run the doctor with these arguments, and check that its exit code matches its findings.

    :param prefix: a command that runs it, such as `ip netns exec NAME`.
    :param environment: its whole environment; None is that of the test.
    :param ignore: codes to leave out. The robots of tests have temporary directories.
    """
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'doctor', '--json']
    command += [f'--ignore={code}' for code in ignore]
    result = subprocess.run(
        [*prefix, *command, *map(str, words)],
        env=environment,
        capture_output=True,
        text=True,
        timeout=WAIT_S,
    )
    assert result.stdout.startswith('{'), result.stdout + result.stderr
    data = json.loads(result.stdout)
    findings = findings_from_text(json.dumps(data['findings']))
    assert bool(result.returncode) == bool(findings), result.stdout + result.stderr
    return DoctorOutput(findings, tuple(data['unexamined']), tuple(data['heard']))
