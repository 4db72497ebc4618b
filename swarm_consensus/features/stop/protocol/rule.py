"""A rule of swarm.yaml."""

from __future__ import annotations

from swarm_consensus.core.base.values import value


@value
class AnswerRule:
    """
    What a robot does unless a subject has a given answer.

    :param speed_mps: the limit with another answer; 0 holds the robot.
    :param unanswered_mps: the limit without an answer.
    :param zone: x and y of each corner of the subject's zone in turn, if it has one.
    :param within_m: the distance from the zone at which the limits apply; None for everywhere.
    :param topic: where rule_topics publishes whether the answer is missing.
    """

    subject: str
    unless: str
    speed_mps: float = 0.0
    unanswered_mps: float = 0.0
    zone: tuple[float, ...] = ()
    within_m: float | None = None
    topic: str = ''
