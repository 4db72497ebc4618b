"""The lifecycle of view_node, beside a real swarm."""

from __future__ import annotations

from lifecycle_msgs.msg import Transition
from swarm_testing.view_screen import Screen, start_view


def test_view_node_is_silent_while_inactive_and_shows_the_configured_swarm(swarm, probe, processes):
    start_view(processes, swarm='other', period=0.1)
    screen = Screen(probe)
    nobody = ['no robot is heard on a swarm_status topic yet']
    screen.wait_for(lambda: screen.texts('headline') == nobody)
    assert probe.change_state('/view_node', Transition.TRANSITION_DEACTIVATE)
    screen.wait_for(lambda: not screen.layer('headline'))
    drawn = len(screen)
    probe.turn(0.5)
    assert len(screen) == drawn
    assert not probe.set_parameter('/view_node', 'swarm', 'test_swarm').successful
    assert probe.change_state('/view_node', Transition.TRANSITION_CLEANUP)
    assert probe.set_parameter('/view_node', 'swarm', 'test_swarm').successful
    assert probe.change_state('/view_node', Transition.TRANSITION_CONFIGURE)
    assert probe.change_state('/view_node', Transition.TRANSITION_ACTIVATE)
    screen.wait_for(lambda: list(screen.places()) == swarm.names)
