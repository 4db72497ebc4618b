"""Thumbnails: a robot serves the image behind its belief, at the time of another robot's record."""

import time

import pytest
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.features.thumbnails.client import ImageQuery, ThumbnailError, thumbnails_of
from swarm_consensus.msg import Thumbnail
from swarm_consensus.srv import ReadThumbnail


async def test_image_is_served_only_for_its_label(robot_2):
    with NodeProbe('/robot_1') as probe:
        publisher = probe.publisher(Thumbnail, 'thumbnail')

        def is_kept():
            publisher.publish(Thumbnail(subject='gate', label='open', jpeg=b'image'))
            request = ReadThumbnail.Request(subject='gate', label='open', time=time.time())
            return len(probe.call(ReadThumbnail, 'read_thumbnail', request, again=True).jpeg)

        probe.wait_for(is_kept)

    def read(label):
        # The newest image matches any later time, so slow responses cannot fail this query.
        query = ImageQuery('robot_1', 'gate', label, 'robot_2', time.time() + 60)
        return thumbnails_of(robot_2).read(query)

    assert (await read('open')).jpeg == b'image'
    with pytest.raises(ThumbnailError, match='none from that time'):
        await read('closed')
