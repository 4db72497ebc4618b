"""The doctor on a laptop whose key or file keeps its station from reaching robots that run."""

from __future__ import annotations

from collections.abc import Iterator
import os
from pathlib import Path
import sys

import pytest
from swarm_testing.doctor import doctor
from swarm_testing.doctor_fleet import SUBJECTS, Fleet, until
from swarm_testing.keyed_swarm import OPERATOR, write_keys_section
from swarm_testing.processes import ProcessGroup

from swarm_consensus.core.processes.domains import reserve_domain_id

# rmw_cyclonedds_cpp is no dependency, so the doctor is told that it is in use.
AS_WITH_CYCLONE = """
import sys
from swarm_consensus.cli.main import main
from swarm_consensus.core.processes import middleware
middleware.in_use = lambda network: 'rmw_cyclonedds_cpp'
sys.exit(main(sys.argv[4:]))
"""


@pytest.fixture
def fleet(processes: ProcessGroup, tmp_path: Path) -> Fleet:
    return Fleet(processes, tmp_path)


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
    result = until(lambda x: x.codes == ['key-refused', 'robot-absent'], fleet.file)
    refused, absent = sorted(result.findings, key=lambda each: each.code)
    assert (refused.robots, absent.robots) == (('robot_1',), ('robot_2',))
    assert 'the key of "bob" is not admitted' in refused.text and '--admit' in refused.fix


def test_doctor_reports_a_robot_missing_from_the_station_swarm_file(
    fleet: Fleet, link: str
) -> None:
    fleet.write(3, network=link)
    fleet.start(1, 2, 3)
    fleet.wait()
    fleet.write(2, network=link)
    result = until(lambda x: x.codes == ['robot-unlisted'], fleet.file)
    assert result.findings[0].robots == ('robot_3',) and result.heard == ('robot_1', 'robot_2')
    assert any('robot_3: the station does not list' in line for line in result.unexamined)
    fleet.nodes.pop('robot_3/consensus_node').kill()
    assert fleet.only('robot-absent').robots == ('robot_3',)


def test_doctor_without_a_station_reports_robot_state_as_unknown(fleet: Fleet, link: str) -> None:
    keys = write_keys_section(fleet.directory, 'ward', ['robot_1'], {OPERATOR: 'operator'})
    fleet.write(1, SUBJECTS + keys, link)
    (fleet.directory / 'keys' / f'{OPERATOR}.key').unlink()
    (found,) = doctor(fleet.file, '--timeout=1').findings
    assert found.code == 'robot-absent' and 'unknown whether robots run' in found.text


def test_doctor_reports_a_cyclone_dds_configuration_without_loopback(
    fleet: Fleet, link: str
) -> None:
    fleet.write(1, network=link)
    fleet.start(1)
    fleet.wait()
    prefix = [sys.executable, '-c', AS_WITH_CYCLONE]
    shell = {name: value for name, value in os.environ.items() if name != 'CYCLONEDDS_URI'}
    result = until(
        lambda x: x.codes == ['cyclone-loopback'], fleet.file, prefix=prefix, environment=shell
    )
    assert 'export CYCLONEDDS_URI=' in result.findings[0].fix
