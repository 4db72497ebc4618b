"""The inputs of Nav2's nodes as real DDS shows them."""

from geometry_msgs.msg import PolygonStamped, PoseWithCovarianceStamped
from nav_msgs.msg import OccupancyGrid, Odometry
from rclpy.node import Node
from sensor_msgs.msg import LaserScan, PointCloud2
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.features.fleet.driving.inputs.topics import InputMatch
from swarm_consensus.features.fleet.driving.node.input_graph import InputGraph

SUBSCRIPTIONS = {
    'amcl': [
        (LaserScan, 'scan', 1),
        (OccupancyGrid, 'map', latched_qos(1)),
        (PoseWithCovarianceStamped, 'initialpose', 1),
    ],
    'collision_monitor': [
        (LaserScan, 'lidar', 1),
        (LaserScan, 'rear', 1),
        (LaserScan, 'points', 1),
        (PolygonStamped, '/footprint', 1),
    ],
    'velocity_gate': [(Odometry, 'odom', 1)],
}
PUBLISHERS = {
    'lidar': LaserScan,
    'rear': LaserScan,
    'map': OccupancyGrid,
    'points': PointCloud2,
    'platform/odom': Odometry,
    '/robot_2/footprint': PolygonStamped,
}
EXPECTED = {
    # The checking node's own remapping must not make this topic look published.
    '/robot_1/scan': InputMatch.NO_PUBLISHER,
    '/robot_1/map': InputMatch.OTHER_QOS,
    '/robot_1/lidar': InputMatch.MATCHED,
    '/robot_1/rear': InputMatch.UNKNOWN,
    '/robot_1/points': InputMatch.OTHER_TYPE,
    '/footprint': InputMatch.NO_PUBLISHER,
    '/robot_1/odom': InputMatch.NO_PUBLISHER,
}


def test_each_mismatch_is_found_and_only_own_topics_are_suggested(ros_environment):
    with NodeProbe('/robot_1') as drivers, NodeProbe('/robot_1') as nav2:
        for topic, kind in PUBLISHERS.items():
            drivers.node.create_publisher(kind, topic, 1)
        options = {'namespace': '/robot_1', 'context': nav2.context}
        nodes = [Node(name, **options) for name in SUBSCRIPTIONS]
        for node in nodes:
            for kind, topic, qos in SUBSCRIPTIONS[node.get_name()]:
                node.create_subscription(kind, topic, lambda message: None, qos)
        remappings = ['--ros-args', '-r', 'scan:=lidar', '-r', 'rear:=lidar']
        checker = Node('checker', cli_args=remappings, **options)
        nav2.wait_for(lambda: all(map(checker.count_publishers, PUBLISHERS)))
        graph = InputGraph(checker, 'follow_path')
        found = {x.topic: x for inputs in graph.read().values() for x in inputs}
        rule = 'follow_path/_action/status:=/robot_1/follow_path/_action/status'
        outside = Node('outside', cli_args=['--ros-args', '-r', rule], context=nav2.context)
        assert InputGraph(outside, 'follow_path').read().keys() == {'amcl', 'collision_monitor'}
        for node in (*nodes, checker, outside):
            node.destroy_node()
    assert {topic: each.match for topic, each in found.items()} == EXPECTED
    assert found['/robot_1/points'].detail == 'sensor_msgs/msg/PointCloud2'
    assert 'transient local' in found['/robot_1/map'].detail
    assert found['/robot_1/odom'].candidate == 'platform/odom'
    assert found['/footprint'].candidate == ''
