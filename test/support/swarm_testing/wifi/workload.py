"""The description of one run: the swarm, its beliefs, and what else uses the channel."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
import json
from typing import Any

from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.robot_settings import settings_of

SWARM = 'air'
LABELS = ('stop', 'yield', 'go')
MANY_LABELS = 1000
# The policy of the timed decisions.
TIMED = 'sign'


@dataclass(frozen=True, slots=True, kw_only=True)
class Workload:
    """
    Every robot has a camera for each scene, whose true label changes every two seconds.

    Beside that, decisions are timed: all robots get one belief about a new subject.

    :param level: level of the timed decisions.
    :param scene_level: level of the scenes; '' uses `level`.
    :param scenes: number of live subjects.
    :param hz: beliefs per second of each camera, unless `flow` limits it; 0 for no cameras.
    :param changing: whether each belief has a random label and probability.
    :param dissenters: if not 0, the scenes never change, and have `MANY_LABELS` with noisy
        scores. So many robots see another label than the rest.
    :param decisions: timed decisions per second.
    :param seconds: length of the measurement.
    :param warm: seconds on Wi-Fi before it; the cameras and the video start halfway.
    :param drain: seconds under load after it, for the last answers and the stop.
    :param stop: whether the last robot stops all robots at the end of the measurement.
    :param stop_origins: so many of the last robots request that stop at once.
    :param stop_timeout: seconds for which they wait for the motions of all robots.
    :param stop_without_leader: whether the leader crashes at the moment of the stop.
    :param outage: seconds for which the radio fails at the end.
    :param split: whether that only cuts the swarm in two.
    :param recovery: seconds for which the swarm is watched after all that.
    :param video: Mbit/s of an unmarked stream from the wired network to a distant laptop.
    :param settled: whether the run also waits until the gossip of the boot has ended.
    :param keys: whether the robots have keys.
    :param marks: DSCP of each traffic class, or one for all; empty uses the robots' default.
    :param consensus: that section of swarm.yaml.
    """

    robots: int = 5
    level: str = 'committed'
    scene_level: str = ''
    scenes: int = 1
    hz: float = 10
    changing: bool = False
    dissenters: int = 0
    decisions: float = 2
    seconds: float = 10
    warm: float = 2
    drain: float = 1
    stop: bool = False
    stop_origins: int = 1
    stop_timeout: float = 0
    stop_without_leader: bool = False
    outage: float = 0
    split: bool = False
    recovery: int = 0
    video: float = 0
    settled: bool = False
    keys: bool = False
    marks: tuple[int, ...] = ()
    consensus: Mapping[str, Any] = field(default_factory=dict)
    seed: int = 1

    @property
    def scene_subjects(self) -> list[str]:
        """Return the names of the live subjects."""
        return [f'scene_{number}' for number in range(self.scenes if self.hz else 0)]

    def configs(self) -> list[RuntimeConfig]:
        """Return the configuration of each robot, as swarm.yaml would give it."""
        # The robots' noise is independent, and only new decisions are timed.
        common = {'labels': LABELS, 'correlation': 0, 'confidence': 0.8, 'expires_after': 0}
        common['evidence_age_max'] = 2
        scene = common | {'level': self.scene_level or self.level}
        if self.dissenters:
            labels = [f'label_{number}' for number in range(MANY_LABELS)]
            scene = {'labels': labels, 'level': scene['level']}
        subjects = {TIMED: common | {'level': self.level, 'revise': 'never'}}
        swarm = {
            'swarm': SWARM,
            'robots': self.robots,
            'subjects': subjects | dict.fromkeys(self.scene_subjects, scene),
            'consensus': dict(self.consensus),
        }
        return [robot.config for robot in settings_of(parse_swarm(json.dumps(swarm), 'air.yaml'))]
