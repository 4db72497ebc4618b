"""A limit on the chunks in flight does not keep a robot from finding the only source."""

from random import Random

from swarm_consensus.core.base.blobs import CHUNK_BYTES, cut
from swarm_consensus.features.models.protocol.messages import Chunk, ChunksNotHeld
from swarm_consensus.features.models.protocol.transfer import BlobTransfer, TransferConfig


def test_one_chunk_at_a_time_arrives_from_one_lossy_robot_of_a_hundred():
    random = Random(1)
    blob, chunks = cut(random.randbytes(40 * CHUNK_BYTES))
    held = {}
    transfer = BlobTransfer(TransferConfig(), random, held.__contains__, held.get)
    transfer.want(blob, ())
    robots = [f'robot_{number}' for number in range(100)]
    transfer.tick(1, robots, in_flight_max=0)
    assert not transfer.take().send
    for _ in range(3000):
        transfer.tick(1, robots, in_flight_max=1)
        effects = transfer.take()
        held.update((each.hash, each.data) for each in effects.keep)
        asked = [(each.to, chunk) for each in effects.send for chunk in each.message.hashes]
        assert len(asked) <= 1
        for robot, chunk in asked:
            if robot != 'robot_7':
                transfer.receive(robot, ChunksNotHeld((chunk,)))
            elif random.random() > 0.2:
                transfer.receive(robot, Chunk(chunk, chunks[chunk]))
    assert held == chunks
