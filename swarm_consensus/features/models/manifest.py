"""Manifest of the model exchange."""

from swarm_consensus.core.manifest import Manifest, Part

MANIFEST = Manifest(
    name='models',
    part=Part(
        'node.services:model_services',
        enabled_by=('models', 'model_trials'),
        validator='node.validation:validate',
    ),
)
