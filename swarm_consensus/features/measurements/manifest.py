"""Manifest of measurement_node."""

from swarm_consensus.core.manifest import Executable, Manifest

MEASUREMENT_NODE = 'measurement_node'

MANIFEST = Manifest(
    name='measurements',
    schema='checks:SCHEMA',
    executables=(
        Executable(
            MEASUREMENT_NODE,
            'node.measurement_node',
            validator='readers:topic_reader',
            publishes=('measurement', 'belief', 'inference_status', 'diagnostics'),
            subscribes=('flow', 'tf', 'tf_static', 'amcl_pose', 'pose'),
            hosted='node.measurement_node:HostedMeasurementNode',
        ),
    ),
)
