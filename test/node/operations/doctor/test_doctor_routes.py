"""The findings of route_driver reach the doctor's view, and end with their cause."""

from array import array
from concurrent.futures import ThreadPoolExecutor

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
from nav2_msgs.action import FollowPath
from nav_msgs.msg import OccupancyGrid
from rclpy.action import ActionServer
from rclpy.node import Node
from rclpy.parameter import Parameter
from swarm_testing.doctor import doctor
from swarm_testing.finding_codes import produces
from swarm_testing.node_probe import NodeProbe
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.features.fleet.driving.node import parameter_reader
from swarm_consensus.features.fleet.routes.driver_node import health
from swarm_consensus.features.fleet.routes.driver_node.node import RouteDriverNode
from swarm_consensus.features.fleet.site.graph.map_file import read_map_cells
from swarm_consensus.views.live.listener import Listener

CODES = {'follow-path-missing', 'map-differs', 'nav2-assumption', 'nav2-slow'}


def start_amcl(probe, alpha):
    """Start a node that has the parameters of an AMCL."""
    amcl = Node('amcl', namespace='/robot_1', context=probe.context)
    amcl.declare_parameter('laser_model_type', 'likelihood_field_prob')
    for number in range(1, 6):
        amcl.declare_parameter(f'alpha{number}', alpha)
    probe.add(amcl)
    return amcl


def check_parameters(probe, reports):
    """The findings follow a change, a silent node and a restart; advice is only for the doctor."""
    arrays = probe.collect(DiagnosticArray, '/diagnostics')

    def next_status_with(key, text):
        def matches(status):
            return any(each.key == key and text in each.value for each in status.values)

        arrays.clear()
        return probe.wait_for(lambda: [x for each in arrays for x in each.status if matches(x)])[0]

    assert next_status_with('unexamined', 'amcl, controller_server').level == DiagnosticStatus.OK
    amcl = start_amcl(probe, alpha=0.001)
    reports('nav2-assumption')
    amcl.set_parameters([Parameter(f'alpha{number}', value=0.05) for number in range(1, 6)])
    reports()
    probe.remove(amcl)
    next_status_with('unexamined', 'amcl: no response')
    amcl.destroy_node()

    amcl = start_amcl(probe, alpha=0.2)
    assert next_status_with('advice', 'alpha1 = 0.2').level == DiagnosticStatus.OK
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(doctor)
        probe.wait_for(running.done)
    output = running.result()
    (slow,) = (each for each in output.findings if each.code in CODES)
    assert (slow.code, slow.robots) == ('nav2-slow', ('robot_1',))
    assert any('on robot_1, the parameters of controller_server' in x for x in output.unexamined)
    probe.remove(amcl)
    # The executor may have queued a request, which needs the node to exist.
    next_status_with('unexamined', 'amcl: no response')
    amcl.destroy_node()


@produces('follow-path-missing')
def test_follow_path_map_and_parameters_of_nav2_are_checked(processes, repository, monkeypatch):
    monkeypatch.setattr(health, 'MISSING_S', 0.0)
    monkeypatch.setattr(health, 'REPORT_S', 0.2)
    monkeypatch.setattr(parameter_reader, 'READ_S', 0.2)
    monkeypatch.setattr(parameter_reader, 'TIMEOUT_S', 2.0)
    RobotProcesses(processes, 1).start_all()
    path = repository / 'worlds' / 'two_rooms' / 'map.yaml'
    cells, resolution, (x, y, _), _ = read_map_cells(path)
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
        reports('follow-path-missing', 'map-differs')
        ActionServer(probe.node, FollowPath, 'follow_path', lambda _: FollowPath.Result())
        reports('map-differs')
        origin.x = x
        maps.publish(grid)
        reports()
        check_parameters(probe, reports)
        maps.publish(OccupancyGrid())
        reports('map-differs')
        node.trigger_cleanup()
        probe.remove(node)
        node.destroy_node()
