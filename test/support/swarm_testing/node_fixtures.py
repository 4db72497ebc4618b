"""Fixtures that apply to every test with real robots. A conftest.py imports them."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from swarm_testing.patient import longer_defaults
from swarm_testing.swarm_processes import SHARED


@pytest.fixture(scope='module', autouse=True)
def patient_clients() -> Iterator[None]:
    """Raise the default timeouts of the Python client to the tests' `WAIT_S`."""
    with pytest.MonkeyPatch.context() as patch:
        for method, defaults in longer_defaults():
            patch.setattr(method, '__kwdefaults__', defaults)
        yield


@pytest.fixture(autouse=True)
def shared_output() -> Iterator[None]:
    """Print the output of the shared robots when a test fails."""
    yield
    for group in SHARED:
        print(group.report())
