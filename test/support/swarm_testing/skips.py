"""Under CI=true a skipped test fails, unless its reason is listed here."""

from __future__ import annotations

import os
import re

import pytest

# Skip reasons for machine capabilities that .ci/run cannot provide, for Jazzy and a short soak.
ALLOWED = re.compile(
    '|'.join(
        (
            'needs root',
            'the time limit of .* minutes is over',
            'needs Debian on x86-64',
            'no (radio|network namespaces|tmpfs can be mounted) here',
            'comes only with a ROS 2 installation',
            'nodes use no EventsExecutor on Jazzy',
            'only what was generated from the list',
        )
    )
)


def fail_unlisted(report: pytest.TestReport | pytest.CollectReport) -> None:
    """Turn the report of a skip that is not allowed into a failure."""
    if os.environ.get('CI') != 'true' or not report.skipped or hasattr(report, 'wasxfail'):
        return
    reason = report.longrepr[2]
    if not ALLOWED.search(reason):
        report.outcome = 'failed'
        report.longrepr = f'{reason}\nCI allows only the skips listed in swarm_testing/skips.py.'
