"""Manifest of measurement_node."""

from swarm_consensus.core.manifest import Executable, Manifest

MEASUREMENT_NODE = 'measurement_node'

MANIFEST = Manifest(
    name='measurements',
    schema='checks:SCHEMA',
    executables=(
        Executable(
            MEASUREMENT_NODE,
            'node',
            validator='fields:measurement_reader',
            publishes=('measurement', 'inference_status', 'diagnostics'),
            subscribes=('flow',),
            hosted='node:HostedMeasurementNode',
        ),
    ),
)
