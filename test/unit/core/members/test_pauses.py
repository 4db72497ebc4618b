"""A hanging disk and a paused process are named as such, and never as a fault of the network."""

from __future__ import annotations

from swarm_testing.finding_codes import produces
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import Notice
from swarm_consensus.core.members.pauses import OwnPauses
from swarm_consensus.features.keyvalue.protocol.operations import Put


class Scene:
    def __init__(self):
        self.swarm = VirtualSwarm(3)
        self.leader = self.swarm.elect()
        self.robot = next(each for each in self.swarm.robots if each != self.leader)
        self.notices = {each: [] for each in self.swarm.robots}
        self.swarm.listen(self._on_output)

    def _on_output(self, _, robot, output):
        if isinstance(output, Notice):
            self.notices[robot].append(output.text)

    def logged(self, robot):
        return '\n'.join(self.notices[robot])

    def paused(self, reporter):
        findings = self.swarm.status(reporter).status.findings
        return [each for each in findings if each.code == 'robot-paused']


@produces('robot-paused')
def test_peers_name_a_disk_write_that_hangs():
    scene = Scene()
    swarm = scene.swarm
    swarm.world.pause_disk(scene.robot, swarm.world.now_ns + 9 * SECOND)
    swarm.change(scene.leader, Put('k', b'1'))
    swarm.run(8.0)
    assert f'{scene.robot} is paused: a write to its disk hangs' in scene.logged(scene.leader)
    assert [each.robots for each in scene.paused(scene.leader)] == [(scene.robot,)]
    swarm.run(5.0)
    assert not scene.paused(scene.leader) and not scene.paused(scene.robot)
    assert 'firewall' not in str(scene.notices) and 'was paused' not in str(scene.notices)


def test_paused_process_is_named_once_it_resumes():
    scene = Scene()
    swarm = scene.swarm
    swarm.run(10.0)
    # No frames wait for the robot, as after the middleware has dropped it.
    others = set(swarm.robots) - {scene.robot}
    for other in others:
        swarm.world.network.cut_one_way(other, scene.robot)
    swarm.run(0.1)
    swarm.world.stall(scene.robot)
    swarm.run(8.0)
    assert 'not heard' in scene.logged(scene.leader) and 'paused' not in str(scene.notices)
    swarm.world.resume(scene.robot)
    swarm.run(1.5)
    assert scene.notices[scene.robot][0].startswith('this robot was paused for 8.')
    assert scene.logged(scene.leader).count(f'{scene.robot} was paused for 8.') == 1
    assert scene.paused(scene.robot) and 'firewall' not in str(scene.notices)


def test_robot_that_runs_and_receives_nothing_is_not_called_paused():
    scene = Scene()
    for other in set(scene.swarm.robots) - {scene.robot}:
        scene.swarm.world.network.cut_one_way(other, scene.robot)
    scene.swarm.run(8.0)
    assert 'firewall' in scene.logged(scene.leader) and 'paused' not in str(scene.notices)


def test_silence_after_a_long_write_is_no_pause_and_a_finding_ends():
    pauses = OwnPauses(2 * SECOND, 0)
    assert pauses.on_step(100 * SECOND) == 0
    pauses.on_keepalive(110 * SECOND)
    assert pauses.on_step(160 * SECOND) == 0
    assert pauses.on_step(170 * SECOND) == 10 * SECOND
    assert list(pauses.findings(230 * SECOND)) and not list(pauses.findings(231 * SECOND))
