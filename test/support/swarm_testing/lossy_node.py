"""A consensus_node that loses a fifth of its frames, and prints each acknowledged class."""

from __future__ import annotations

from random import Random
import runpy

from swarm_consensus.core.radio import links
from swarm_consensus.core.radio.pacing import repair
from swarm_consensus.core.radio.pieces import OutgoingLane
from swarm_consensus.core.radio.radio import Radio


def main() -> None:
    """Run the node."""
    random, release, acknowledged = Random(1), Radio.release, OutgoingLane.on_ack

    def announce(lane, ack, now_ns):
        print(f'acknowledged: {ack.traffic_class.name}', flush=True)
        return acknowledged(lane, ack, now_ns)

    Radio.release = lambda *given: [each for each in release(*given) if random.random() >= 0.2]
    OutgoingLane.on_ack = announce
    # Busy cores must not count as a full channel.
    links.CONGESTED_NS = repair.CONGESTED_NS = 10**10
    runpy.run_module('swarm_consensus.core.ros.node.consensus_node', run_name='__main__')


if __name__ == '__main__':
    main()
