"""A robot that ends while `swarm feed` looks for robots."""

from unittest import mock

from swarm_consensus.cli._feed import robots
from swarm_consensus.cli._feed.routes import FeedTarget, Input
from swarm_consensus.cli._feed.source import SensorRole


def test_a_node_that_ends_during_a_call_does_not_hide_the_others(monkeypatch):
    nodes = [('inference_node', '/r1'), ('inference_node', '/r2')]
    session = mock.Mock()
    session.node.get_node_names_and_namespaces.side_effect = [nodes, nodes[1:]]
    session.node.get_service_names_and_types_by_node.return_value = [('a', [robots.ADOPT_MODEL])]
    # The call to r1 times out, and by then the node has left the graph.
    session.wait.return_value = False
    session.has_node.return_value = False
    other = FeedTarget('r2', '/r2/inference_node', Input(SensorRole.IMAGE, '/r2/image'))
    describe = robots._consumer
    monkeypatch.setattr(
        robots, '_consumer', lambda *given: other if '/r2' in given else describe(*given)
    )
    monkeypatch.setattr(robots, 'QUIET_S', 0.0)
    assert robots.find_consumers(session, [], 0.0, print) == [other]
    session.has_node.assert_called_once_with('/r1/inference_node')
