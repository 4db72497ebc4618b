"""The topic `thumbnail` and the service `read_thumbnail` in consensus_node."""

from __future__ import annotations

from array import array
import math
import time

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.convert import refuse
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.patches.packet_marks import pause_marks_for
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.features.thumbnails.ring import ThumbnailRing
from swarm_consensus.msg import Thumbnail
from swarm_consensus.srv import ReadThumbnail

# One image may change the beliefs on many subjects.
DEPTH = 100
NO_IMAGE = (
    'the robot has none from that time: it keeps only recent images of its own models, unless '
    '`thumbnails` is false'
)


class ThumbnailService(NodePart):
    """Node part that keeps the thumbnails; both callbacks run in the executor's thread."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._ring = ThumbnailRing()
        self._subscribe(Thumbnail, 'thumbnail', self._on_thumbnail, reliable_qos(DEPTH))
        self._serve(ReadThumbnail, 'read_thumbnail', self._on_read)

    def _on_thumbnail(self, message: Thumbnail) -> None:
        self._ring.add(message.subject, message.label, bytes(message.jpeg), time.monotonic())

    async def _on_read(
        self, request: ReadThumbnail.Request, response: ReadThumbnail.Response
    ) -> ReadThumbnail.Response:
        if not math.isfinite(request.time):
            return refuse(response, f'the time is {request.time}')
        response.status = int(Status.DECIDED)
        response.clock = time.time()
        time_s = time.monotonic() - (response.clock - request.time)
        image = self._ring.find(request.subject, request.label, time_s)
        if image is None:
            response.reason = NO_IMAGE
        else:
            response.jpeg = array('B', image.jpeg)
            response.lead = max(0.0, time_s - image.since_s)
            pause_marks_for(len(image.jpeg))
        return response
