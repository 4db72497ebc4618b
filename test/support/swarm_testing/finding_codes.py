"""Checks that a test makes the package produce certain findings."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
import sys
from typing import Any
from unittest import mock

from swarm_consensus.core.health.finding import Finding, FindingKind


@contextmanager
def produces(*codes: str) -> Iterator[None]:
    """
    Decorate a test, which then fails unless the package creates a finding of each code.

    A finding of another process counts once `findings_from_text` has parsed it. One that the test
    constructs does not count. Each declared code needs such a test, or a recorded view.
    """
    missing = set(codes)
    initialize = Finding.__init__

    def record(finding: Finding, *values: Any, **fields: Any) -> None:
        initialize(finding, *values, **fields)
        caller = sys._getframe(1)
        if caller.f_code is FindingKind.finding.__code__:
            caller = caller.f_back
        if caller.f_globals['__name__'].startswith('swarm_consensus.'):
            missing.discard(finding.code)

    with mock.patch.object(Finding, '__init__', record):
        yield
    assert not missing, f'the package has not produced {sorted(missing)}'
