"""route_driver keeps stepping on an overloaded machine."""

from geometry_msgs.msg import TransformStamped
from nav2_msgs.action import NavigateToPose
from rclpy.action import ActionClient
from rclpy.parameter import Parameter
from rclpy.time import Time
from swarm_testing.node_probe import NodeProbe
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.ros.patches.parking import ParkedTask
from swarm_consensus.features.fleet.driving.node.navigator import LATCHED, stamped_pose
from swarm_consensus.features.fleet.routes.driver_node.node import RouteDriverNode
from swarm_consensus.msg import RouteGoal, RoutePose


def test_driver_neither_polls_its_goal_nor_stops_after_a_clock_backlog(
    ros_environment, repository, monkeypatch
):
    awaited, resume = [], ParkedTask._resume
    floor_plan = repository / 'worlds' / 'two_rooms' / 'map.yaml'
    monkeypatch.setattr(ParkedTask, '_resume', lambda task, x: awaited.append(x) or resume(task, x))
    values = {'site_map': str(floor_plan), 'site_right_of_way': True, 'use_sim_time': True}
    overrides = [Parameter(name, value=each) for name, each in values.items()]
    with NodeProbe('/robot_1') as probe:
        goals, poses = (
            probe.collect(RouteGoal, 'route_goal'),
            probe.collect(RoutePose, 'route_pose'),
        )
        fixed = TransformStamped(child_frame_id='base_link')
        fixed.header.frame_id = 'map'
        probe.publisher(TFMessage, '/tf_static', LATCHED).publish(TFMessage(transforms=[fixed]))
        options = {'namespace': '/robot_1', 'context': probe.context}
        driver = RouteDriverNode(parameter_overrides=overrides, **options)
        probe.add(driver)
        driver.start()
        client = ActionClient(probe.node, NavigateToPose, 'navigate_on_route')
        probe.wait_for(client.server_is_ready)
        goal = NavigateToPose.Goal(pose=stamped_pose('map', (11.5, 4.0, 0), 0.0))
        probe.insist(lambda: client.send_goal_async(goal))
        probe.wait_for(lambda: any(each.x == 11.5 for each in goals))
        # Each time arrives before the executor has handled the previous one.
        for step in range(1, 301):
            driver.get_clock().set_ros_time_override(Time(nanoseconds=step * 10**7))
        for step in range(1, 6):
            probe.turn(0.1)
            poses.clear()
            driver.get_clock().set_ros_time_override(Time(seconds=3 + step))
            probe.wait_for(lambda: poses)
        assert None not in awaited
        probe.wait_for(driver.leave())
        driver.end()
        driver.destroy_node()
