"""Manifest of right of way."""

from typing import Any

from swarm_consensus.core.base.graph.access import LOCAL, Right, Use, offer
from swarm_consensus.core.base.graph.name import IN, OUT, action, service, topic
from swarm_consensus.core.manifest import (
    ClientAttribute,
    Executable,
    LogCommandKind,
    Manifest,
    MessageKind,
    Part,
    RecordKind,
    RuntimePart,
    Verb,
)

FORMAT = 21
ROUTE_DRIVER = 'route_driver'

_READ = Right('read_routes', Use.PUBLIC, 'See routes and closed areas.')
_CLOSE = Right('close_area', Use.CHANGE, 'Close an area, and reopen it.')
_CLEAR = Right('clear_robot', Use.CHANGE, 'Free the floor of a lost robot.')
_MANUAL = Right('drive_by_hand', Use.CHANGE, 'Take a robot out of right of way, and put it back.')

# The number of RouteCommand in the log, and of the route table in snapshots.
_TABLE = 19
NEW_DISK_KEY = 'floor_unchecked'

# The names of route_driver stay on the robot.
_DRIVER: dict[str, Any] = {'ends': (), 'overridable': False, 'stations': LOCAL}
# consensus_node also reads these, for tracks and searches.
_SENSOR = {**_DRIVER, 'ends': IN}
_DRIVER_NAMES = (
    action(
        'navigate_on_route',
        'nav2_msgs/action/NavigateToPose',
        'Drive with right of way.',
        **_DRIVER,
    ),
    action(
        'follow_path', 'nav2_msgs/action/FollowPath', 'Follow a path; Nav2 offers it.', **_DRIVER
    ),
    service(
        'park', 'std_srvs/srv/Trigger', 'Let this robot leave its last goal, and park.', **_DRIVER
    ),
    topic('route_goal_pose', 'geometry_msgs/msg/PoseStamped', 'A goal from RViz.', **_DRIVER),
    topic(
        'amcl_pose',
        'geometry_msgs/msg/PoseWithCovarianceStamped',
        'The pose uncertainty.',
        **_SENSOR,
    ),
    topic(
        'pose',
        'geometry_msgs/msg/PoseWithCovarianceStamped',
        'The pose uncertainty of slam_toolbox.',
        **_DRIVER,
    ),
    topic(
        'scan', 'sensor_msgs/msg/LaserScan', 'Shows the floor that an obstacle takes.', **_SENSOR
    ),
    topic('map', 'nav_msgs/msg/OccupancyGrid', "Nav2's map, to compare with the site.", **_DRIVER),
    topic('speed_limit', 'nav2_msgs/msg/SpeedLimit', 'The limit of the present edge.', **_DRIVER),
    topic(
        'keep_place',
        'std_msgs/msg/Float64',
        'Whether the worker keeps the robot in place.',
        **_DRIVER,
    ),
    topic(
        'odometry_pose',
        'geometry_msgs/msg/PoseStamped',
        "The worker's pose at a dock, while the localization is silent.",
        **_DRIVER,
    ),
    topic(
        'drive_status', 'diagnostic_msgs/msg/DiagnosticStatus', 'Why the robot stands.', **_DRIVER
    ),
)


def _needed(core: Any) -> bool:
    """Return whether the robot has routes to serve; any leader must write the others' progress."""
    view = core.state.of(core.state.types[_TABLE]).view
    return bool(core.config.features['site'].right_of_way or view.routes or view.closures)


MANIFEST = Manifest(
    name='routes',
    requires=('charging', 'driving', 'keyvalue', 'site', 'tasks'),
    findings='finding_kinds',
    messages=(MessageKind(128, 'protocol.operations:RouteProgress', coalescing=('robot',)),),
    commands=(LogCommandKind(_TABLE, 'protocol.table:RouteTable', format=FORMAT),),
    records=(RecordKind(NEW_DISK_KEY, 1, 'predecessor:FloorUnchecked'),),
    runtime=(
        RuntimePart(
            'runtime:RouteFeature',
            requests=('messages:RouteInput', 'listing:RouteListRequest'),
            receives=True,
            needed=_needed,
        ),
    ),
    part=Part('node:RouteServices'),
    client=ClientAttribute(
        'routes',
        'client:RouteMethods',
        'client:AsyncioRouteMethods',
        title='Right of way',
        exports=(
            'client:FloorOutcome,RouteList',
            'listing:ClosedArea,RouteState',
            'messages:HeldPath',
            'protocol.phase:RoutePhase',
        ),
    ),
    verbs=(Verb('routes', 'cli'),),
    schema='checks:SCHEMA',
    executables=(
        Executable(
            ROUTE_DRIVER,
            'driver_node.node',
            publishes=(
                'route_pose',
                'route_goal',
                'path_confirmation',
                'obstacle_report',
                'drive_status',
                'speed_limit',
                'diagnostics',
            ),
            subscribes=(
                'held_path',
                'place_demand',
                'stop_state',
                'keep_place',
                'odometry_pose',
                'route_goal_pose',
                'obstacle_query',
                'amcl_pose',
                'pose',
                'scan',
                'tf',
                'tf_static',
                'map',
            ),
            services=('navigate_on_route', 'follow_path', 'park'),
        ),
    ),
    names=(
        *_DRIVER_NAMES,
        service(
            'list_routes', 'ListRoutes', 'List routes and closed areas.', stations=offer(_READ)
        ),
        service('close_area', 'CloseArea', 'Close or reopen an area.', stations=offer(_CLOSE)),
        service('clear_robot', 'ClearRobot', 'Clear a lost robot.', stations=offer(_CLEAR)),
        service('set_manual', 'SetManual', 'Let a person drive a robot.', stations=offer(_MANUAL)),
        topic('route_pose', 'RoutePose', 'The pose, from the driver.', IN, stations=LOCAL),
        topic('route_goal', 'RouteGoal', 'The goal, from the driver.', IN, stations=LOCAL),
        topic('held_path', 'HeldPath', 'Where this robot may drive.', OUT, stations=LOCAL),
        topic(
            'path_confirmation',
            'std_msgs/msg/UInt64',
            'The goal whose path the driver follows.',
            IN,
            stations=LOCAL,
        ),
        topic('place_demand', 'PlaceDemand', "Who needs this robot's place.", OUT, stations=LOCAL),
        topic('obstacle_query', 'FloorObstacle', 'An obstacle to look for.', OUT, stations=LOCAL),
        topic('obstacle_report', 'FloorObstacle', 'What the driver sees.', IN, stations=LOCAL),
    ),
)
