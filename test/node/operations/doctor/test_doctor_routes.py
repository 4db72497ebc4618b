"""The findings of route_driver reach the doctor's view, and end with their cause."""

from array import array

from nav2_msgs.action import FollowPath
from nav_msgs.msg import OccupancyGrid
from rclpy.action import ActionServer
from rclpy.parameter import Parameter
from swarm_testing.node_probe import NodeProbe
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.features.routes.driver_node import health
from swarm_consensus.features.routes.driver_node.node import RouteDriverNode
from swarm_consensus.features.site.graph.map_file import read_map_cells
from swarm_consensus.views.live.listener import Listener

CODES = {'follow-path-missing', 'map-differs'}


def test_missing_follow_path_and_another_map_are_findings(processes, repository, monkeypatch):
    monkeypatch.setattr(health, 'MISSING_S', 0.0)
    RobotProcesses(processes, 1).start_all()
    path = repository / 'worlds' / 'two_rooms' / 'map.yaml'
    cells, resolution, (x, y, _) = read_map_cells(path)
    grid = OccupancyGrid(data=array('b', cells.tobytes()))
    info, origin = grid.info, grid.info.origin.position
    info.resolution, (info.height, info.width) = resolution, cells.shape
    values = [Parameter('site_map', value=str(path)), Parameter('site_right_of_way', value=True)]
    with NodeProbe('/robot_1') as probe, Listener() as listener:
        node = RouteDriverNode(
            context=probe.context, namespace='/robot_1', parameter_overrides=values
        )
        probe.add(node)
        node.trigger_configure()
        maps = probe.publisher(OccupancyGrid, 'map', latched_qos(1))

        def reports(*codes):
            probe.wait_for(lambda: {x.code for x in listener.look().findings} & CODES == {*codes})

        origin.x, origin.y = x + 0.3, y
        maps.publish(grid)
        reports(*CODES)
        ActionServer(probe.node, FollowPath, 'follow_path', lambda _: FollowPath.Result())
        reports('map-differs')
        origin.x = x
        maps.publish(grid)
        reports()
        maps.publish(OccupancyGrid())
        reports('map-differs')
        node.trigger_cleanup()
        probe.remove(node)
        node.destroy_node()
