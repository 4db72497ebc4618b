"""The doctor with a swarm.yaml that cannot be used, so that it examines nothing."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from swarm_testing.commands import swarm
from swarm_testing.doctor import DoctorOutput
from swarm_testing.finding_codes import produces

from swarm_consensus.core.health.finding import Severity


@pytest.mark.parametrize(
    'content', [None, 'swarm: ward\nrobots: 1\nsubjcts: {}\n'], ids=['missing', 'typo']
)
@produces('file-invalid')
def test_doctor_reports_an_invalid_swarm_file_as_json(tmp_path: Path, content: str | None) -> None:
    file = tmp_path / 'swarm.yaml'
    if content:
        file.write_text(content)
    code, text, _ = swarm('doctor', '--json', '--ignore=file-invalid', str(file))
    output = DoctorOutput.from_json(json.loads(text))
    assert code == 1
    assert output.codes == ['file-invalid']
    assert output.unexamined and not output.heard
    (found,) = output.findings
    assert found.severity is Severity.ERROR
    assert swarm('doctor', str(file)) == (1, '', f'{found.text}\n')
