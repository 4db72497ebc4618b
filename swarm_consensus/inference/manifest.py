"""Manifest of inference_node and detections_node."""

from swarm_consensus.core.base.graph.access import LOCAL, LOOK, READ_OBJECTS, newest
from swarm_consensus.core.base.graph.name import IN, service, topic
from swarm_consensus.core.manifest import Executable, Manifest

INFERENCE_NODE = 'inference_node'
DETECTIONS_NODE = 'detections_node'

MANIFEST = Manifest(
    name='inference',
    findings='finding_kinds',
    schema='checks:SCHEMA',
    executables=(
        Executable(
            INFERENCE_NODE,
            'node.inference_node',
            validator='node.validation:validate_inference',
            publishes=(
                'belief',
                'detections',
                'detections_image',
                'inference_status',
                'model_trial',
                'detections_3d',
                'diagnostics',
                'model_status',
                'blind_images',
                'measurement',
                'zone_view',
                'thumbnail',
            ),
            subscribes=(
                'flow',
                'model_version',
                'model_candidate',
                'tf',
                'tf_static',
                'map',
                'scan',
                'amcl_pose',
                'pose',
                'model_assignments',
                'model_calibration',
            ),
            services=('adopt_model',),
            shared_memory=True,
            hosted='node.cpu.hosted_node:HostedInferenceNode',
            group_module='node.cpu.model_host',
        ),
        Executable(
            DETECTIONS_NODE,
            'node.without_model.detections_node',
            validator='subjects.foreign_detections:foreign_detections',
            publishes=('belief', 'inference_status', 'diagnostics'),
            subscribes=('flow', 'model_calibration'),
            hosted='node.without_model.detections_node:HostedDetectionsNode',
        ),
    ),
    names=(
        topic(
            'detections',
            'vision_msgs/msg/Detection2DArray',
            'Detections in the images of this robot.',
            rank=2,
            stations=newest(READ_OBJECTS),
        ),
        topic(
            'detections_image',
            'sensor_msgs/msg/Image',
            'The images with the boxes of the detections, while there is a subscriber.',
            rank=3,
            stations=newest(LOOK),
        ),
        topic(
            'blind_images',
            'std_msgs/msg/Header',
            "The headers of a detector's images that show nothing.",
            IN,
            overridable=False,
            rank=3,
            stations=LOCAL,
        ),
        service(
            'adopt_model',
            'AdoptModel',
            'Try other parameters in the model of an inference_node. A new name is relative to '
            'the node.',
            ends=(),
            name='~/adopt_model',
            rank=27,
            stations=LOCAL,
        ),
    ),
)
