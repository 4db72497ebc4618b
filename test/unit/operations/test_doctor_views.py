"""
The doctor's verdicts on views that were recorded from real robots with one fault each.

test/node/operations/doctor has the scenarios; swarm_testing/doctor_views.py says how to record.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from generated_files import finding_kinds
import pytest
from swarm_testing import doctor_network_verdicts, doctor_swarm_verdicts
from swarm_testing.commands import swarm
from swarm_testing.declarations import passed_to
from swarm_testing.doctor import DoctorOutput
from swarm_testing.doctor_verdict import Verdict
from swarm_testing.doctor_views import VIEWS, decode, read_view
from swarm_testing.finding_codes import produces
from swarm_testing.zenoh_network import expire, make_certificates

VERDICTS = {
    verdict.view_name(variant): verdict
    for module in (doctor_network_verdicts, doctor_swarm_verdicts)
    for verdict in vars(module).values()
    if isinstance(verdict, Verdict)
    for variant in verdict.variants
}


@cache
def judged(name: str) -> DoctorOutput:
    with TemporaryDirectory() as directory:
        if name == 'expired_certificate':
            # The doctor reads certificates from their files, so they are no part of a view.
            expire(make_certificates(Path(directory)), 'robot_2')
        diagnosis = decode(read_view(name)).judge(Path(directory))
    return DoctorOutput.from_json(diagnosis.to_json())


@pytest.mark.parametrize('name', VERDICTS)
def test_verdict_on_a_recorded_view(name: str) -> None:
    output = judged(name)
    # pytest shows no values for assertions outside test files.
    print(output)
    VERDICTS[name].check(output)


def test_each_declared_code_is_produced_from_a_view_or_in_another_test() -> None:
    from_views = {code for name in VERDICTS for code in judged(name).codes}
    assert from_views | passed_to(produces) == set(finding_kinds())


def test_each_recorded_view_has_a_verdict() -> None:
    assert {file.stem for file in VIEWS.iterdir()} == VERDICTS.keys()


def test_swarm_check_reports_a_fleet_too_large_as_the_doctor_does(tmp_path: Path) -> None:
    run = decode(read_view('fleet_too_large'))
    (found,) = run.judge(tmp_path).findings
    file = tmp_path / 'swarm.yaml'
    file.write_text(run.file.text)
    assert str(found) in swarm('check', str(file))[2]


@pytest.mark.parametrize(
    ('field', 'value', 'error'),
    [
        ('renamed', 1, r'unknown field `\S+robots\[0\].renamed`'),
        ('heard', 'yes', 'Expected `bool`'),
    ],
)
def test_view_with_an_unknown_or_mistyped_field_is_stale(
    field: str, value: object, error: str
) -> None:
    data = read_view('mtu_mismatch')
    data['observation']['view']['robots'][0][field] = value
    with pytest.raises(ValueError, match=f'stale: {error}'):
        decode(data)


def test_view_without_a_required_field_is_stale() -> None:
    data = read_view('mtu_mismatch')
    del data['observation']['network']['survey']['addresses']
    with pytest.raises(ValueError, match='stale: Object missing required field `addresses`'):
        decode(data)
