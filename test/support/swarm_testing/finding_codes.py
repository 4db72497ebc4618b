"""The codes of findings, and the check that a test makes the package produce them."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
import re
import sys
from typing import Any
from unittest import mock

from swarm_consensus.core.health.finding import Finding
from swarm_testing.manual import ROOT

# The dashboard offers an operator a button for these.
WITH_BUTTON = {
    'charger-blocked',
    'charger-faulty',
    'charger-held',
    'confirmation-overdue',
    'fleet-parked',
    'floor-conflict',
    'floor-too-narrow',
    'goal-closed-off',
    'load-waiting',
    'localization-poor',
    'long-wait',
    'mission-failed',
    'mission-stalled',
    'order-failed',
    'question-waiting',
    'robot-in-the-way',
    'robot-lost',
    'robot-off-map',
    'robot-replaced',
    'robot-stranded',
    'robot-stuck',
    'schedule-failed',
    'schedule-stuck',
    'search-stalled',
    'task-impossible',
    'tasks-stalled',
    'worker-paused',
    'worker-silent',
    'worker-suspect',
}


def documented_codes() -> set[str]:
    """Return the codes in the tables of docs/doctor.md."""
    manual = (ROOT / 'docs' / 'doctor.md').read_text()
    section = manual.partition('\n## Findings\n')[2].partition('\n## ')[0]
    cells = re.findall(r'^\| ([^|]+) \|', section, re.MULTILINE)
    return set(re.findall(r'`([a-z0-9-]+)`', ' '.join(cells)))


@contextmanager
def produces(*codes: str) -> Iterator[None]:
    """
    Decorate a test, which then fails unless the package creates a finding of each code.

    A finding of another process counts once `findings_from_text` has parsed it. One that the test
    constructs does not count. Each documented code needs such a test, or a recorded view.
    """
    missing = set(codes)
    initialize = Finding.__init__

    def record(finding: Finding, *values: Any, **fields: Any) -> None:
        initialize(finding, *values, **fields)
        if sys._getframe(1).f_globals['__name__'].startswith('swarm_consensus.'):
            missing.discard(finding.code)

    with mock.patch.object(Finding, '__init__', record):
        yield
    assert not missing, f'the package has not produced {sorted(missing)}'
