"""
Programs that send frames of every traffic class, for a capture of their DSCP.

    python -m swarm_testing.marked_senders link NAME ROLE NETWORK_AS_JSON
    python -m swarm_testing.marked_senders shared NAME

On the shared link, a second thread publishes images all the time. SIGUSR1 makes the program
announce an image with `pause_marks_for`, and then change the text of its frames.
"""

from __future__ import annotations

import json
from pathlib import Path
import signal
import sys
import threading
import time
from typing import Any

from swarm_consensus.core.radio.link.port import open_link
from swarm_consensus.core.radio.wire.frame import Frame, FrameHeader, TrafficClass
from swarm_consensus.core.ros.patches import packet_marks

COMMAND = ['env', f'PYTHONPATH={Path(__file__).parents[1]}', sys.executable, '-m', __name__]
ROBOTS = ['a', 'b']
IMAGE = b'pixels of an image'
PERIOD_S = 0.01


def payload(sender: str, traffic_class: TrafficClass, phase: str = 'first') -> bytes:
    """Return the batch of a frame, by which a capture finds its packet."""
    return f'<{phase} {traffic_class.name} frame of {sender}>'.encode()


def _frames(sender: str, phase: str = 'first') -> list[Frame]:
    """Return a broadcast frame and a direct frame of each class."""
    return [
        Frame(FrameHeader(1, each, 0, sender, to, 1, 1, 1), payload(sender, each, phase))
        for each in TrafficClass
        for to in ('', '>b' if sender == 'a' else '>a')
    ]


def _send_on_link(name: str, role: Any, network: dict[str, Any]) -> None:
    given = {f'network.{key}': each for key, each in network.items()}
    link = open_link({'swarm': 'test', 'robot': name, 'robots': ROBOTS, **given}, role)
    while True:
        link.send(_frames(name))
        for problem in link.problems():
            print(problem, flush=True)
        time.sleep(PERIOD_S)


def _send_beside_images(name: str) -> None:
    import rclpy
    from rclpy.lifecycle import LifecycleNode
    from rclpy.qos import qos_profile_sensor_data as best_effort
    from sensor_msgs.msg import Image

    from swarm_consensus.core.ros.node.frame_topics import FrameTopics
    from swarm_consensus.core.ros.patches.dds_writes import retry_writes

    retry_writes()
    rclpy.init(signal_handler_options=rclpy.SignalHandlerOptions.NO)
    node = LifecycleNode(name)
    topics = FrameTopics(node, best_effort, name, ROBOTS, set(ROBOTS) - {name})
    node.trigger_configure()
    node.trigger_activate()
    node.create_subscription(Image, 'image', print, best_effort)
    publisher = node.create_publisher(Image, 'image', best_effort)

    def publish_images() -> None:
        image = Image(data=IMAGE)
        while True:
            publisher.publish(image)
            time.sleep(0.0001)

    # The threads then take turns at every opportunity.
    sys.setswitchinterval(1e-6)
    threading.Thread(target=publish_images, daemon=True).start()
    is_asked = threading.Event()
    signal.signal(signal.SIGUSR1, lambda *_: is_asked.set())
    while not is_asked.is_set():
        topics.send(_frames(name))
        time.sleep(PERIOD_S)
    while True:
        packet_marks.pause_marks_for(packet_marks.IMAGE_BYTES_MIN)
        topics.send(_frames(name, 'paused'))
        time.sleep(PERIOD_S)


if __name__ == '__main__':
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    if sys.argv[1] == 'link':
        _send_on_link(sys.argv[2], sys.argv[3], json.loads(sys.argv[4]))
    else:
        _send_beside_images(sys.argv[2])
