"""Fixtures of the doctor's scenarios."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from swarm_testing.doctor_fleet import Fleet
from swarm_testing.node_probe import NodeProbe
from swarm_testing.processes import ProcessGroup


@pytest.fixture
def fleet(processes: ProcessGroup, tmp_path: Path) -> Fleet:
    return Fleet(processes, tmp_path)


@pytest.fixture
def probe(ros_environment: dict[str, str]) -> Iterator[NodeProbe]:
    with NodeProbe('/robot_1') as it:
        yield it
