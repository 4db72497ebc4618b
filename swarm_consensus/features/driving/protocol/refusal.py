"""The reason for which a robot takes no tasks."""

from __future__ import annotations

from swarm_consensus.core.base.values import value


@value
class TaskRefusal:
    """Why a robot takes no tasks: a short code for programs, and a sentence."""

    code: str
    text: str
