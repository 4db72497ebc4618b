"""A Fast DDS client reports why it cannot call a robot that uses Cyclone DDS."""

# Omit `from __future__ import annotations`: IdlStruct needs the types, not their names.
import asyncio
from collections.abc import Iterator
from dataclasses import dataclass
import os
import re

import pytest
from rclpy.utilities import get_rmw_implementation_identifier
from swarm_testing.patience import WAIT_S

from swarm_consensus.client import Reading, RobotNotFoundError, Status, SwarmClient

pytest.importorskip('cyclonedds')
pytestmark = pytest.mark.skipif(
    get_rmw_implementation_identifier() != 'rmw_fastrtps_cpp', reason='this is no Fast DDS'
)

from cyclonedds.idl import IdlStruct  # noqa: E402
from cyclonedds.pub import DataWriter  # noqa: E402
from cyclonedds.sub import DataReader  # noqa: E402
from cyclonedds.topic import Topic  # noqa: E402

from swarm_consensus.examples.dds_member import PASSING, DdsMember  # noqa: E402

OFTEN = (
    '<CycloneDDS><Domain><Discovery><SPDPInterval>0.3 s</SPDPInterval></Discovery></Domain>'
    '</CycloneDDS>'
)
WHY = 'it uses Cyclone DDS, .* set RMW_IMPLEMENTATION=rmw_cyclonedds_cpp'


@dataclass
class Status_(IdlStruct, typename='swarm_consensus::msg::dds_::SwarmStatus_'):
    swarm: str


@dataclass
class Request(IdlStruct, typename='swarm_consensus::srv::dds_::Read_Request_'):
    subject: str


@dataclass
class Reply(IdlStruct, typename='swarm_consensus::srv::dds_::Read_Response_'):
    reason: str


@pytest.fixture
def member(ros_environment, monkeypatch) -> Iterator[DdsMember]:
    """A Cyclone DDS participant with a writer for the status of robot_9."""
    # Announce often, because this participant starts first and Fast DDS does not query for it.
    monkeypatch.setenv('CYCLONEDDS_URI', f'{os.environ["CYCLONEDDS_URI"]},{OFTEN}')
    made = DdsMember()
    status = Topic(made._participant, 'rt/robot_9/swarm_status', Status_)
    writer = DataWriter(made._participant, status, qos=PASSING)
    yield made
    del writer


def test_client_distinguishes_middleware_mismatch_from_a_missing_robot(member) -> None:
    async def main() -> None:
        async with SwarmClient.connect(robot='robot_9', timeout=10.0):
            pytest.fail('connected')

    with pytest.raises(RobotNotFoundError, match=f'robot_9 gives no answer: {WHY}'):
        asyncio.run(main())


@pytest.fixture
def service(member) -> Iterator[None]:
    """A read service that is discoverable but cannot understand requests."""
    participant = member._participant
    ends = (
        DataReader(participant, Topic(participant, 'rq/robot_9/readRequest', Request), PASSING),
        DataWriter(participant, Topic(participant, 'rr/robot_9/readReply', Reply), PASSING),
    )
    yield
    del ends


def test_request_timeout_names_the_middleware_mismatch(service) -> None:
    async def main() -> Reading:
        async with SwarmClient.connect(robot='robot_9') as client:
            return await client.read('mode', timeout=0.5)

    reading = asyncio.run(main())
    assert reading.status is Status.UNKNOWN
    assert re.search(f'no answer within 0.5 s: {WHY}', reading.reason)


def test_decision_watch_warns_once_about_middleware_mismatch(service, capfd) -> None:
    said = f'robot_9 cannot be queried for its current decisions: {WHY}'

    async def main() -> str:
        async with SwarmClient.connect(robot='robot_9') as client:
            client.decisions()
            errors = ''
            async with asyncio.timeout(WAIT_S):
                while not re.search(said, errors):
                    await asyncio.sleep(0.1)
                    errors += capfd.readouterr().err
            await asyncio.sleep(1.0)
        return errors + capfd.readouterr().err

    assert len(re.findall(said, asyncio.run(main()))) == 1
