"""Each finding in the doctor's manual has a test with a real, recorded or simulated swarm."""

from __future__ import annotations

from pathlib import Path
import re

# The manual lists this code, but only the dashboard reports it.
NOT_OF_THE_DOCTOR = {'dashboard-failed'}


def test_every_doctor_finding_code_has_a_test(repository: Path) -> None:
    manual = (repository / 'docs' / 'doctor.md').read_text()
    section = manual.partition('\n## Findings\n')[2].partition('\n## ')[0]
    cells = re.findall(r'^\| ([^|]+) \|', section, re.MULTILINE)
    codes = set(re.findall(r'`([a-z0-9-]+)`', ' '.join(cells)))
    assert {'robot-absent', 'node-problem', *NOT_OF_THE_DOCTOR} <= codes
    # test_doctor_views.py checks each verdict of these modules.
    files = [
        *(repository / 'test/support/swarm_testing').glob('doctor_*_verdicts.py'),
        repository / 'test/unit/operations/test_doctor_invalid_file.py',
        repository / 'test/node/operations/doctor/test_doctor_routes.py',
    ]
    # Findings about work and congestion take long to show, so they are tested on virtual time.
    patterns = (
        *('unit/**/test_work*.py', 'unit/**/test_route_findings.py', '**/test_transports.py'),
        *('unit/**/test_schedule_runtime.py', '**/test_route_driver.py'),
        *('simulation/features/search/test_*.py', 'unit/**/test_loss_repair.py'),
        *('unit/**/test_nav2_check.py', 'simulation/features/routes/test_held_paths.py'),
        'unit/features/charging/test_*.py',
        'unit/features/agreed/runtime/test_*.py',
        *('unit/**/test_live_subjects.py', 'unit/**/test_forgetting.py'),
        'unit/**/test_state_limits.py',
        'simulation/features/controls/test_*.py',
        *('simulation/features/rollout/test_*.py', 'node/inference/test_blind_camera.py'),
        *('simulation/features/tasks/test_depot.py', 'unit/**/test_route_driver_goals.py'),
    )
    work = [file for pattern in patterns for file in (repository / 'test').glob(pattern)]
    tests = ''.join(each.read_text() for each in (*files, *work))
    assert sorted(x for x in codes - NOT_OF_THE_DOCTOR if f"'{x}'" not in tests) == []
