"""Manifest of thumbnails."""

from swarm_consensus.core.base.graph.access import LOCAL, LOOK, offer
from swarm_consensus.core.base.graph.name import IN, service, topic
from swarm_consensus.core.manifest import Manifest, Part

MANIFEST = Manifest(
    name='thumbnails',
    part=Part('node:ThumbnailService'),
    names=(
        topic(
            'thumbnail',
            'Thumbnail',
            'The images that change a belief.',
            IN,
            overridable=False,
            stations=LOCAL,
        ),
        service(
            'read_thumbnail',
            'ReadThumbnail',
            'Read the image behind a belief.',
            stations=offer(LOOK),
        ),
    ),
)
