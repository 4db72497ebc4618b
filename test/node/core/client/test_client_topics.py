"""A client keeps receiving topics after it fails over to another robot."""

from __future__ import annotations

import pytest
from rclpy.qos import DurabilityPolicy, QoSProfile
from std_msgs.msg import String
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.client.connection import RobotConnection


@pytest.mark.parametrize('latched', [False, True])
def test_client_receives_topics_after_failover(ros_environment, latched):
    """Both latched and volatile topics are received after a failover."""
    durability = DurabilityPolicy.TRANSIENT_LOCAL if latched else DurabilityPolicy.VOLATILE
    qos = QoSProfile(depth=1, durability=durability)
    with NodeProbe('/') as probe:
        publishers = [
            probe.node.create_publisher(String, f'/{robot}/news', qos) for robot in ('a', 'b')
        ]
        connection = RobotConnection(
            probe.node, robot=['a', 'b'], namespace='', discovery_timeout=WAIT_S
        )
        heard: list[str] = []
        connection.subscribe(
            *(String, 'news', lambda message: heard.append(message.data), connection.group),
            depth=1,
            latched=latched,
        )
        for place, publisher in enumerate(publishers):
            connection.robots.switch_to(place)
            probe.wait_for_subscriber(publisher)
            publisher.publish(String(data=f'of {place}'))
            probe.wait_for(lambda place=place: f'of {place}' in heard)
        connection.close()
