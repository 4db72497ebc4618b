"""The replicated state of a backup follows a linearizable read."""

from swarm_testing.archives import backup_response
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.state.snapshots import restore_state
from swarm_consensus.core.loop.recording.values import serialize_output
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.keyvalue.messages import KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put


def test_lagging_robot_catches_up_before_backup():
    swarm = VirtualSwarm()
    leader = swarm.elect()
    behind = min(set(swarm.robots) - {leader})
    swarm.world.crash(behind)
    key = swarm.change(leader, Put('goal', b'dock'))
    swarm.run(0.5)
    assert swarm.response(key, KeyValueResponse).status is Status.DECIDED
    swarm.world.start(behind)
    response, state = backup_response(swarm, behind, with_state=True), FleetState()
    restore_state(state, response.state)
    assert state.keyvalue.get('goal').value == b'dock'
    assert response.robots == swarm.robots
    assert 'dock' not in repr(serialize_output(response)), 'a recording omits the data'


def test_backup_without_quorum_omits_replicated_state():
    swarm = VirtualSwarm()
    leader = swarm.elect()
    for robot in set(swarm.robots) - {leader}:
        swarm.world.crash(robot)
    response = backup_response(swarm, leader, with_state=True)
    assert (response.status, response.state) == (Status.NO_QUORUM, b'')
    assert backup_response(swarm, leader, with_state=False).status is Status.DECIDED
