"""Manifest of the object map."""

from swarm_consensus.core.base.graph.access import (
    LOCAL,
    READ_OBJECTS,
    READ_STATUS,
    Right,
    Use,
    newest,
    offer,
)
from swarm_consensus.core.base.graph.name import BOTH, IN, OUT, topic
from swarm_consensus.core.manifest import (
    ClientAttribute,
    Manifest,
    NodeSettings,
    Part,
    RuntimePart,
    Verb,
)

_DETECT = Right('publish_detections', Use.CHANGE, 'Publish detections as those of a robot.')

MANIFEST = Manifest(
    name='objects',
    requires=('recall', 'site'),
    consensus_settings=NodeSettings('settings:ObjectSettings', rank=10),
    runtime=(
        RuntimePart(
            'runtime.feature:ObjectFeature',
            order=90,
            requests=('messages:ObjectInput',),
            needed=lambda core: core.config.objects,
            on_demand=False,
        ),
    ),
    verbs=(Verb('objects', 'cli.objects'),),
    client=ClientAttribute(
        'objects',
        'client:Objects',
        'client:AsyncioObjects',
        title='Map of objects',
        exports=('client:MapObject,ObjectChange,ObjectChangeKind,ObjectList',),
    ),
    part=Part(
        'node.part:ObjectPart',
        enabled_by=('tracks', 'objects', 'map_from_objects'),
        validator='node.validation:validate',
    ),
    schema='checks:SCHEMA',
    names=(
        topic(
            'detections_3d',
            'vision_msgs/msg/Detection3DArray',
            'Detections of this robot, with their positions.',
            IN,
            rank=27,
            stations=offer(publish=(_DETECT,)),
        ),
        topic(
            'tracks',
            'vision_msgs/msg/Detection3DArray',
            'The tracks of this robot, with lasting ids.',
            OUT,
            rank=28,
            stations=newest(READ_OBJECTS),
        ),
        topic(
            'objects',
            'vision_msgs/msg/Detection3DArray',
            'The map of objects of all robots, with the same ids at each.',
            OUT,
            rank=29,
            stations=newest(READ_OBJECTS),
        ),
        topic(
            'object_map',
            'ObjectMap',
            'The same map, with the velocity, earlier ids and voters of each object.',
            OUT,
            rank=30,
            stations=newest(READ_OBJECTS, latched=True),
        ),
        topic(
            'localization_pose',
            'geometry_msgs/msg/PoseWithCovarianceStamped',
            'With `map_from_objects`: where this robot is in `map`, with the covariance.',
            OUT,
            rank=31,
            stations=newest(READ_STATUS),
        ),
        topic(
            'tf',
            'tf2_msgs/msg/TFMessage',
            'Transforms, for places, tracks and nav_worker. With `map_from_objects`, '
            'consensus_node publishes `map` -> `odom`. Unless it is renamed, `tf` of the robot '
            'takes precedence.',
            BOTH,
            name='/tf',
            overridable=False,
            rank=32,
            stations=LOCAL,
        ),
        topic(
            'tf_static',
            'tf2_msgs/msg/TFMessage',
            'Transforms that do not change, for places, tracks and nav_worker.',
            IN,
            name='/tf_static',
            overridable=False,
            rank=33,
            stations=LOCAL,
        ),
    ),
)
