"""What consensus_node does with outputs of the runtime that hold a peer's data."""

from __future__ import annotations

from collections.abc import Iterable

from builtin_interfaces.msg import Time
from rclpy.serialization import serialize_message

from fuzz.files import MemoryShelf
from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.loop.values.events import Output, StatusReport
from swarm_consensus.core.ros import convert
from swarm_consensus.features.event_log.messages import StreamMessageReceived, SwarmSeen
from swarm_consensus.features.event_log.store.book import StreamBook
from swarm_consensus.features.event_log.store.copies import Copies
from swarm_consensus.features.event_log.store.transfers import OutgoingBatch
from swarm_consensus.features.mapping.objects.cli.replay import last_map
from swarm_consensus.features.mapping.objects.messages import ObjectPageNotification


def consume(robot: str, outputs: Iterable[tuple[int, Output]]) -> None:
    """
    Serialize the status and decisions, copy streams, and build the map of objects.

    :param outputs: all outputs of one boot, each with its time in ns.
    """
    book = StreamBook(MemoryShelf(), robot, {}, {}, lambda text: None)
    copies = Copies(book, {'s': 2}, 0, OutgoingBatch(1_000, 4_000), lambda: 1, lambda *_: None, 0)
    pages = []
    for now_ns, output in outputs:
        match output:
            case StatusReport():
                status = convert.status_to_message(output.status, Time())
                serialize_message(status)
                if output.status.radio is not None:
                    serialize_message(convert.radio_to_message(output.status.radio, status))
            case DecisionMade():
                serialize_message(convert.decision_to_message(output.decision, Time()))
            case SwarmSeen():
                copies.see(output.view, now_ns)
            case StreamMessageReceived():
                copies.receive(output.sender, output.message, now_ns)
            case ObjectPageNotification():
                pages.append(output)
        if now_ns >= copies.due_ns:
            copies.tick(now_ns)
    if pages:
        last_map(pages)
