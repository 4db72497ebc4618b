"""
A program that publishes invalid frames and beliefs to a swarm and reports what it sent.

It listens first, because most of its frames are real frames with one defect. None can pass as a
robot's frame; see docs/wire.md for forgery. Its last line is `sprayed {json}`, with the expected
increase of each counter on each robot.
"""

from __future__ import annotations

import argparse
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
import copy
import json
import math
from random import Random
import signal
import sys
import time
from typing import Any

from rclpy.duration import Duration
from rclpy.qos import QoSProfile, ReliabilityPolicy
from rclpy.serialization import serialize_message
from rclpy.utilities import get_rmw_implementation_identifier

from swarm_consensus.msg import Belief, Frame
from swarm_testing.node_probe import NodeProbe
from swarm_testing.robot_processes import LABELS

TOPICS = ('/swarm/frames/control', '/swarm/frames/belief', '/swarm/frames/bulk')
# Far above the sequence numbers that robots reach in a test.
FRESH = 1_000_000_000
PAUSE_S = 0.002
BATCH_BYTES_MAX = 60_000
# Signal that lets the sprayer exit once its minimum duration has passed.
ENOUGH = signal.SIGUSR1

# Counters that a frame increments: (on the named sender, on the other robots). '' means none, since
# a robot does not count its own echoed frames.
Fate = tuple[str, str]
# Turns a real frame into an invalid one; a bytes result is published unchanged.
Spoil = Callable[[Random, Frame], 'Frame | bytes']


def _set(**fields: Any) -> Spoil:
    def spoil(_random: Random, frame: Frame) -> Frame:
        for name, value in fields.items():
            setattr(frame, name, value)
        return frame

    return spoil


def _noise(random: Random, frame: Frame) -> Frame:
    frame.batch = list(random.randbytes(random.randrange(16, 400)))
    return frame


def _truncated(random: Random, frame: Frame) -> Frame:
    frame.batch = frame.batch[: random.randrange(len(frame.batch))]
    return frame


def _huge_length(random: Random, frame: Frame) -> Frame:
    # MessagePack array, string and bytes headers of length four billion, alone and nested.
    head = random.choice((b'\xdd', b'\xdb', b'\xc6', b'\x91\x92\x20\x98\xdb', b'\x91\x92\x03\xdd'))
    frame.batch = list(head + b'\xff\xff\xff\xff' + bytes(16))
    return frame


def _deep(_random: Random, frame: Frame) -> Frame:
    frame.batch = list(b'\x91' * 5000)
    return frame


def _other_swarm(_random: Random, frame: Frame) -> Frame:
    frame.swarm ^= 1
    return frame


def _older_boot(_random: Random, frame: Frame) -> Frame:
    frame.incarnation -= 1
    return frame


def _in_its_name(random: Random, frame: Frame) -> Frame:
    frame.nonce = 2**64 - 1
    return _noise(random, frame)


def _head() -> bytes:
    """Return the prefix for noise, since Cyclone drops packets without a CDR header."""
    return b'\x00\x01\x00\x00' if 'cyclone' in get_rmw_implementation_identifier() else b''


def _raw_noise(random: Random, _frame: Frame) -> bytes:
    return _head() + random.randbytes(random.randrange(1, 300))


def _raw_truncated(random: Random, frame: Frame) -> bytes:
    # Truncate within the fixed fields before the batch, so the result cannot be a frame.
    return bytes(serialize_message(frame)[: random.randrange(4, 40)])


KINDS: dict[str, tuple[Fate, Spoil]] = {
    'noise': (('', 'malformed'), _noise),
    'truncated': (('', 'malformed'), _truncated),
    'huge length': (('', 'malformed'), _huge_length),
    'deep nesting': (('', 'malformed'), _deep),
    'unknown class': (('', 'malformed'), _set(traffic_class=200)),
    'sequence 0': (('', 'malformed'), _set(sequence=0)),
    'no message at all': (('malformed', 'malformed'), _raw_noise),
    'half a message': (('malformed', 'malformed'), _raw_truncated),
    'wrong swarm': (('foreign', 'foreign'), _other_swarm),
    'wrong version': (('foreign', 'foreign'), _set(version=7)),
    'unknown sender': (('stranger', 'stranger'), _set(sender='nobody')),
    'oversize': (('', 'oversize'), _set(batch=bytes(BATCH_BYTES_MAX + 1))),
    'for another': (('', 'not_for_us'), _set(to='nobody')),
    'older boot': (('', 'replayed'), _older_boot),
    'in its name': (('impostor', 'replayed'), _in_its_name),
}
# Counters for a real frame that is replayed unchanged.
REPLAY: Fate = ('', 'replayed')


def bad_beliefs(now: Any) -> list[tuple[str, Belief | bytes]]:
    """Return beliefs with one defect each, and the expected drop reason."""

    def belief(**fields: Any) -> Belief:
        message = Belief(subject='animal/sprayed', labels=list(LABELS))
        message.header.stamp = now
        message.log_likelihood = [-1.0] * len(LABELS)
        for name, value in fields.items():
            setattr(message, name, value)
        return message

    old = belief()
    old.header.stamp.sec = 1
    return [
        ('unreadable', b'\x00\x01\x00\x00' + b'\xff' * 50),
        ('unreadable', _head() + b'\x00'),
        ('no_policy', belief(subject='nobody knows this')),
        ('no_policy', belief(subject='')),
        ('wrong_labels', belief(labels=['a', 'b', 'c'])),
        ('wrong_labels', belief(labels=[], labels_hash=77)),
        ('bad_values', belief(log_likelihood=[])),
        ('bad_values', belief(log_likelihood=[0.0] * 100_000)),
        ('bad_values', belief(log_likelihood=[math.nan] * 3)),
        ('bad_values', belief(log_likelihood=[0.0, math.inf, 0.0])),
        ('subject_too_long', belief(subject='animal/' + 'x' * 10_000)),
        ('stale', old),
    ]


class Sprayer:
    """
    Publisher of invalid frames and beliefs.

    :param robots: names of the swarm's robots, which must all be subscribed.
    :param kinds: kinds of invalid frames, with the counters that each increments.
    """

    def __init__(
        self,
        probe: NodeProbe,
        robots: Sequence[str],
        random: Random,
        kinds: Mapping[str, tuple[Fate, Spoil]] = KINDS,
    ) -> None:
        self._probe = probe
        self._robots = robots
        self._random = random
        self._kinds = kinds
        self._count = 0
        self.enough = False
        self.expected: dict[str, Counter[str]] = {robot: Counter() for robot in robots}
        self.sent: Counter[str] = Counter()
        reliable = QoSProfile(depth=5000, reliability=ReliabilityPolicy.RELIABLE)
        listening = QoSProfile(depth=1000, reliability=ReliabilityPolicy.BEST_EFFORT)
        self._heard = {topic: probe.collect(Frame, topic, listening) for topic in TOPICS}
        self._publishers = {topic: probe.publisher(Frame, topic, reliable) for topic in TOPICS}
        self._beliefs = {
            robot: probe.publisher(Belief, f'/{robot}/belief', reliable) for robot in robots
        }

    def wait(self) -> None:
        """Wait until every robot subscribes to all topics and has sent a frame."""
        robots = len(self._robots)
        for publisher in self._publishers.values():
            self._probe.wait_for(lambda: publisher.get_subscription_count() >= robots + 1)  # noqa: B023 -- called at once
        for publisher in self._beliefs.values():
            self._probe.wait_for_subscriber(publisher)
        self._probe.wait_for(lambda: all(self._real(robot) for robot in self._robots))

    def _real(self, robot: str) -> list[Frame]:
        """Return the broadcast frames from a robot, which all other robots received too."""
        heard = [frame for frames in self._heard.values() for frame in frames]
        return [f for f in heard if f.sender == robot and not f.to and len(f.batch) > 4]

    def spray(self, seconds: float) -> None:
        """Send all kinds in random order for at least `seconds`, until `enough` is set."""
        real = {robot: self._real(robot) for robot in self._robots}
        until = time.monotonic() + seconds
        kinds = [*self._kinds, 'replay', 'belief']
        while time.monotonic() < until or not self.enough:
            self._random.shuffle(kinds)
            for kind in kinds:
                robot = self._random.choice(self._robots)
                if kind == 'belief':
                    self._spray_beliefs(robot)
                else:
                    self._spray_frame(kind, robot, self._random.choice(real[robot]))
                self.sent[kind] += 1
                self._probe.turn(PAUSE_S)

    def wait_until_taken(self) -> None:
        """
        Wait until every robot has acknowledged all messages.

        Lost messages are retransmitted only while the writer exists, and only every few seconds.
        """
        moment = Duration(seconds=0.001)
        publishers = (*self._publishers.values(), *self._beliefs.values())
        self._probe.wait_for(lambda: all(p.wait_for_all_acked(moment) for p in publishers))

    def _spray_frame(self, kind: str, robot: str, real: Frame) -> None:
        self._count += 1
        fate, frame = REPLAY, real
        if kind != 'replay':
            fate, spoil = self._kinds[kind]
            frame = copy.deepcopy(real)
            frame.sequence = FRESH + self._count
            frame = spoil(self._random, frame)
        self._publishers[self._random.choice(TOPICS)].publish(frame)
        for other in self._robots:
            counter = fate[0] if other == robot else fate[1]
            if counter:
                self.expected[other][counter] += 1

    def _spray_beliefs(self, robot: str) -> None:
        now = self._probe.node.get_clock().now().to_msg()
        beliefs = bad_beliefs(now)
        # Cycle through the beliefs so that each is sent even on a busy machine.
        reason, belief = beliefs[self.sent['belief'] % len(beliefs)]
        self._beliefs[robot].publish(belief)
        self.expected[robot][reason] += 1


def run(options: argparse.Namespace, kinds: Mapping[str, tuple[Fate, Spoil]] = KINDS) -> int:
    """Listen, send invalid frames, and wait until they are acknowledged."""
    print(f'seed {options.seed}', flush=True)
    with NodeProbe('/', 'sprayer') as probe:
        sprayer = Sprayer(probe, options.robots, Random(options.seed), kinds)
        signal.signal(ENOUGH, lambda *_: setattr(sprayer, 'enough', True))
        sprayer.wait()
        print('spraying', flush=True)
        sprayer.spray(options.seconds)
        print(f'kinds {json.dumps(sprayer.sent)}', flush=True)
        print(f'sprayed {json.dumps(sprayer.expected)}', flush=True)
        sprayer.wait_until_taken()
    return 0


def arguments(text: str | None) -> argparse.ArgumentParser:
    """Return the argument parser shared by the sprayer and the forger."""
    parser = argparse.ArgumentParser(description=text)
    parser.add_argument('robots', nargs='+')
    parser.add_argument('--seconds', type=float, default=5.0)
    parser.add_argument('--seed', type=int, default=1)
    return parser


if __name__ == '__main__':
    sys.exit(run(arguments(__doc__).parse_args()))
