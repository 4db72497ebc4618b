"""The record of all beliefs on one subject, which bounds what any robot can know."""

from __future__ import annotations

from collections.abc import Container

import numpy as np

from swarm_consensus.core.base.values import replace
from swarm_consensus.simulation.cameras.expectation import (
    backing_range,
    confidence_range,
    sightings_need_no_quorum,
)
from swarm_consensus.simulation.cameras.plan import CameraPlan, ModelOutputs

# Rounding for the radio may swap two labels that are this close.
ROUNDING_NATS = 0.3


class BeliefHistory:
    """The beliefs that the robots have had on a subject."""

    def __init__(self, plan: CameraPlan, subject: str) -> None:
        self._plan = plan
        self._subject = subject
        # By robot and scene number, the time of the newest image that became a belief.
        self._images_ns: dict[str, dict[int, int]] = {robot: {} for robot in plan.cameras}
        self._cache: dict[tuple[str, tuple[tuple[int, ...], ...], bool], float] = {}

    def add(self, robot: str, scene: int, image_ns: int) -> None:
        """Record a belief."""
        self._images_ns[robot][scene] = image_ns

    def newest_image_ns(self, robot: str) -> int:
        """Return the time of the image of a robot's newest belief; it must have had one."""
        return max(self._images_ns[robot].values())

    def outputs_since(self, since_ns: int, without: Container[str] = ()) -> list[ModelOutputs]:
        """Return the possible outputs for images since a time, of each robot that has some."""
        robots = zip(self._plan.cameras, self._scenes_since(since_ns), strict=True)
        return self._outputs_of(tuple(() if robot in without else seen for robot, seen in robots))

    def may_favour(self, robot: str, label_index: int, since_ns: int) -> bool:
        """Return whether an image of a robot since a time can have given a label the lead."""
        others = self._plan.cameras.keys() - {robot}
        return any(
            (rows[:, label_index] >= rows.max(axis=1) - ROUNDING_NATS).any()
            for rows in self.outputs_since(since_ns, without=others)
        )

    def confidence_max(self, label: str, since_ns: int, *, is_firm: bool) -> float:
        """Return a bound on a label's confidence from images since a time; 0 without a quorum."""
        scenes = self._scenes_since(since_ns)
        key = (label, scenes, is_firm)
        if key not in self._cache:
            self._cache[key] = self._confidence_max(label, scenes, is_firm)
        return self._cache[key]

    def _scenes_since(self, since_ns: int) -> tuple[tuple[int, ...], ...]:
        return tuple(
            tuple(scene for scene, image_ns in images.items() if image_ns >= since_ns)
            for images in self._images_ns.values()
        )

    def _outputs_of(self, scenes: tuple[tuple[int, ...], ...]) -> list[ModelOutputs]:
        plan = self._plan
        return [
            np.vstack([plan.scenes[scene].outputs[self._subject][robot] for scene in seen])
            for robot, seen in zip(plan.cameras, scenes, strict=True)
            if seen
        ]

    def _confidence_max(
        self, label: str, scenes: tuple[tuple[int, ...], ...], is_firm: bool
    ) -> float:
        policy = self._plan.policy
        robots = self._outputs_of(scenes)
        index = policy.labels.index(label)
        if sightings_need_no_quorum(policy) and index == 1 and robots:
            _, sighted = confidence_range(replace(policy, quorum=1), index, (), robots)
            if sighted >= policy.confidence:
                return sighted
        if len(robots) < policy.quorum:
            return 0.0
        _, high = confidence_range(policy, index, (), robots)
        if not is_firm:
            # The guess of robots that contradict each other has their mean probability.
            _, mean = confidence_range(replace(policy, fusion='linear'), index, (), robots)
            return max(high, mean)
        _, backing_max = backing_range(policy, index, (), robots)
        # A median follows the majority, however sure the others are.
        return high if backing_max >= 0 or policy.fusion == 'median' else 0.0
