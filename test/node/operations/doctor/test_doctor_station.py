"""
The doctor on a laptop whose key or file keeps its station from reaching robots that run.

test_doctor_views.py checks the same verdicts on recorded views, so most scenarios are `soak` tests.
"""

from __future__ import annotations

from collections.abc import Iterator
import os

import pytest
from swarm_testing import doctor_swarm_verdicts as verdicts
from swarm_testing.doctor_fleet import SUBJECTS, Fleet
from swarm_testing.doctor_recorder import ViewRecorder
from swarm_testing.keyed_swarm import OPERATOR, write_keys_section

from swarm_consensus.core.ros.processes.domains import reserve_domain_id


@pytest.fixture
def link() -> Iterator[str]:
    with reserve_domain_id() as domain:
        yield f'link: private, link_domain_id: {domain}'


def test_doctor_attributes_a_refused_key_only_to_robots_that_refuse_it(
    fleet: Fleet, link: str
) -> None:
    robots = ['robot_1', 'robot_2']
    fleet.write(2, SUBJECTS + write_keys_section(fleet.directory, 'ward', robots), link)
    fleet.start(1)
    keys = write_keys_section(fleet.directory / 'laptop', 'ward', robots, {'bob': 'operator'})
    fleet.write(2, SUBJECTS + keys, link)
    fleet.expect(verdicts.refused_key)


@pytest.mark.soak
def test_doctor_reports_a_robot_missing_from_the_station_swarm_file(
    fleet: Fleet, link: str
) -> None:
    fleet.write(3, network=link)
    fleet.start(1, 2, 3)
    fleet.wait()
    fleet.write(2, network=link)
    fleet.expect(verdicts.unlisted_robot)
    fleet.robots.kill(['robot_3'])
    fleet.expect(verdicts.dead_unlisted_robot)


@pytest.mark.soak
def test_doctor_without_a_station_reports_robot_state_as_unknown(fleet: Fleet, link: str) -> None:
    keys = write_keys_section(fleet.directory, 'ward', ['robot_1'], {OPERATOR: 'operator'})
    fleet.write(1, SUBJECTS + keys, link)
    (fleet.directory / 'keys' / f'{OPERATOR}.key').unlink()
    recorder = ViewRecorder(fleet.directory)
    recorder.check(recorder.run(fleet.file, '--timeout=1'), verdicts.no_station_and_no_robot)


@pytest.mark.soak
def test_doctor_reports_a_cyclone_dds_configuration_without_loopback(
    fleet: Fleet, link: str
) -> None:
    fleet.write(1, network=link)
    fleet.start(1)
    fleet.wait()
    shell = {name: value for name, value in os.environ.items() if name != 'CYCLONEDDS_URI'}
    fleet.expect(
        verdicts.cyclone_without_loopback, middleware='rmw_cyclonedds_cpp', environment=shell
    )
