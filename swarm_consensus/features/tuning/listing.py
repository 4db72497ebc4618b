"""The policies and calibrations in force, as clients receive and compare them."""

from __future__ import annotations

from dataclasses import field
from typing import Any

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import LocalAnswer, content


@value
class SubjectPolicy:
    """
    The policy in force of one subject.

    :ivar keys: its keys of swarm.yaml except `labels`, with times in s.
    :ivar labels_hashes: of the labels in the robot's file, and of those of a pushed model.
    :ivar is_tuned: whether the log overrides any key of the robot's file.
    :ivar is_disputed: whether there are `disputed_keys`.
    :ivar overridden: the tuned keys, with the values that they have in the robot's file.
    :ivar disputed_keys: the tunable keys that are not tuned, and differ in the file of a voter.
    :ivar has_default_expiry: whether `expires_after` follows a tuned `evidence_age_max`.
    :ivar is_protected: whether it tolerates lying robots, and so cannot be tuned.
    """

    keys: dict[str, Any]
    labels_hashes: tuple[int, ...]
    is_tuned: bool
    is_disputed: bool
    overridden: dict[str, Any] = field(default_factory=dict)
    disputed_keys: tuple[str, ...] = ()
    has_default_expiry: bool = False
    is_protected: bool = False


@value
class ModelCalibration:
    """
    The calibrated keys of one node.

    :ivar fingerprint: hash of the name of its model file and of its other settings in swarm.yaml.
    :ivar keys: a classifier's `temperature`, for images with `color`, `scale`, `mean` and `std`; or
        a detector's `sighting_score` and `absent_after`.
    :ivar overridden: the tuned keys, with the values that they have in the robot's file.
    :ivar is_pushed: whether a pushed file replaces that model. Of the tuned keys, it gets only
        `absent_after`.
    """

    fingerprint: str
    keys: dict[str, float | str | tuple[float, ...]]
    overridden: dict[str, float | str | tuple[float, ...]] = field(default_factory=dict)
    is_pushed: bool = False


@content('subjects', 'calibrations', 'unknown_robots')
@value
class PolicyListing(LocalAnswer):
    """
    The policies in force on one robot.

    :ivar status: DECIDED; NO_QUORUM if they may be out of date; otherwise there are none.
    :ivar revision: log index of the last change; 0 if there was none.
    :ivar undo_steps: how many changes can be undone.
    :ivar temperatures: by inference node, that with which it was started, unless that is 1.
    :ivar calibrations: by robot and node, for all robots.
    :ivar unknown_robots: those whose file this robot has not heard of. Their `calibrations` have
        only the tuned keys.
    """

    status: Status
    reason: str
    swarm: str = ''
    robot: str = ''
    revision: int = 0
    undo_steps: int = 0
    subjects: dict[str, SubjectPolicy] = field(default_factory=dict)
    temperatures: dict[str, float] = field(default_factory=dict)
    calibrations: dict[str, dict[str, ModelCalibration]] = field(default_factory=dict)
    unknown_robots: tuple[str, ...] = ()


@value
class PolicyDifference:
    """
    One difference between a file and the swarm.

    :param subjects: those whose answers it affects.
    :param request: the part of a request of `tune` that removes it; empty if only a restart does.
    """

    subjects: tuple[str, ...]
    text: str
    request: dict[str, dict[str, Any]] = field(default_factory=dict)

    @property
    def needs_restart(self) -> bool:
        """Return whether running robots cannot apply it."""
        return not self.request
