"""Manifest of view_node, http_node and the verb `history`."""

from swarm_consensus.core.base.graph.access import LOCAL
from swarm_consensus.core.base.graph.name import topic
from swarm_consensus.core.manifest import Executable, Manifest, Verb

VIEW_NODE = 'view_node'
HTTP_NODE = 'http_node'

MANIFEST = Manifest(
    name='views',
    findings='finding_kinds',
    schema='view_spec:SCHEMA',
    verbs=(Verb('history', 'work_record.cli'),),
    executables=(
        Executable(
            VIEW_NODE,
            'live.view_node',
            publishes=('swarm_markers', 'site_map'),
            # It finds the other topics of a robot by their types.
            subscribes=('odom', 'object_map', 'local_channel', 'diagnostics'),
            services=(
                'propose',
                'read',
                'list_tasks',
                'explain_work',
                'list_missions',
                'list_locations',
                'list_routes',
                'list_fleet',
            ),
        ),
        Executable(
            HTTP_NODE, 'http.node', validator='http.settings:validate_server', is_client=True
        ),
    ),
    names=(
        topic(
            'swarm_markers',
            'visualization_msgs/msg/MarkerArray',
            'Markers of the swarm for RViz and Foxglove.',
            name='/swarm_markers',
            rank=38,
            stations=LOCAL,
        ),
        topic(
            'site_map',
            'nav_msgs/msg/OccupancyGrid',
            'The map of the site for RViz and Foxglove.',
            name='/site_map',
            overridable=False,
            rank=38,
            stations=LOCAL,
        ),
    ),
)
