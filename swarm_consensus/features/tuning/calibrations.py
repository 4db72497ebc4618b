"""A robot's view of the calibrated keys of all robots: those of their files, and of the log."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

import msgspec

from swarm_consensus.core.decide.policy.fitted_keys import FITTED_KEYS, FittedKeys
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.rollout.protocol.table import RolloutTable
from swarm_consensus.features.tuning.changes import DESPITE_LIARS, protected_subjects, quoted
from swarm_consensus.features.tuning.listing import ModelCalibration
from swarm_consensus.features.tuning.protocol import ModelChange, TunedModel
from swarm_consensus.features.tuning.settings import (
    NodeCalibration,
    TuningSettings,
    calibrations_by_node,
)

FINGERPRINT_CHARACTERS_MAX = 32
NODE_CHARACTERS_MAX = 255


class Calibrations:
    """
    The calibrated nodes of the swarm. The other robots announce theirs in their profiles.

    :ivar own: this robot's nodes as it was started, by name.
    """

    def __init__(self, core: Core) -> None:
        self._core = core
        self._protected = protected_subjects(core.config)
        self._tuned: dict[tuple[str, str], TunedModel] = {}
        self.own = calibrations_by_node(core.config.of(TuningSettings).model_calibrations)

    def put_in_force(self, models: Iterable[TunedModel]) -> None:
        """Replace all tuned models."""
        self._tuned = {row.place: row for row in models}

    def own_tunings(self) -> dict[str, FittedKeys]:
        """Return the keys that the log overrides, by this robot's node."""
        robot = self._core.config.robot
        tunings = {name: self._tuning(robot, node) for name, node in self.own.items()}
        return {name: FittedKeys(**keys) for name, keys in tunings.items() if keys}

    def started(self, robot: str, now_ns: int) -> dict[str, NodeCalibration] | None:
        """Return a robot's nodes as it was last started; None if they are not known."""
        if robot == self._core.config.robot:
            return self.own
        profile = self._core.profile_of(robot, now_ns)
        if profile is None:
            return None
        try:
            return calibrations_by_node(profile.calibrations)
        except ValueError:
            # The listing reports this robot among the unknown ones.
            return None

    def listed(self, robot: str, now_ns: int) -> dict[str, ModelCalibration]:
        """Return a robot's nodes by name; only the tuned ones if its file is not known."""
        started = self.started(robot, now_ns)
        if started is None:
            rows = (row for row in self._tuned.values() if row.robot == robot)
            return {row.node: ModelCalibration(row.fingerprint, row.fitted.keys) for row in rows}
        pushed = self._core.state.of(RolloutTable).models
        listed = {}
        for name, node in started.items():
            tuning = self._tuning(robot, node)
            listed[name] = ModelCalibration(
                fingerprint=node.fingerprint,
                keys=node.fitted.keys | tuning,
                overridden={key: node.fitted.keys[key] for key in tuning},
                is_pushed=node.model in pushed and pushed[node.model].current.file is not None,
            )
        return listed

    def change(self, robot: str, name: str, keys: Mapping[str, Any], now_ns: int) -> ModelChange:
        """
        Return the change for some keys of a node; None lets a key follow the robot's file again.

        :param keys: may have the `fingerprint` of the model to which they were fitted.
        :raises ValueError: the request is invalid.
        """
        wanted = dict(keys)
        fingerprint = wanted.pop('fingerprint', None)
        started = self.started(robot, now_ns)
        if started is None:
            _require_identity(name, fingerprint)
            node = self._like(name, fingerprint, now_ns)
        elif name not in started:
            raise ValueError('the robot has no such classifier, or detector with `detect`')
        else:
            node = started[name]
            if fingerprint not in (None, node.fingerprint):
                raise ValueError('it runs another model or preprocessing; that needs a restart')
            fingerprint = node.fingerprint
        if node and self._protected.intersection(node.subjects):
            raise ValueError(f'its subject {DESPITE_LIARS}')
        tunable = tuple(node.fitted.keys) if node else FITTED_KEYS
        if others := wanted.keys() - tunable:
            raise ValueError(f'cannot tune {quoted(min(others))}, only {", ".join(tunable)}')
        before = self._tuned.get((robot, name))
        kept = before.fitted.keys if before and before.fingerprint == fingerprint else {}
        fitted = msgspec.convert(kept | wanted, FittedKeys)
        if fitted.problem:
            raise ValueError(fitted.problem)
        original = {key: node.fitted.keys.get(key) for key in fitted.keys} if node else {}
        return ModelChange(TunedModel(robot, name, fingerprint, fitted), FittedKeys(**original))

    def _like(self, name: str, fingerprint: str, now_ns: int) -> NodeCalibration | None:
        """Return the same node of any known robot, to stand in for that of an unknown one."""
        for robot in self._core.config.robots:
            node = (self.started(robot, now_ns) or {}).get(name)
            if node and node.fingerprint == fingerprint:
                return node
        return None

    def _tuning(self, robot: str, node: NodeCalibration) -> dict[str, Any]:
        """Return the keys of the log that hold for a node: none if it has another model now."""
        row = self._tuned.get((robot, node.node))
        if row is None or row.fingerprint != node.fingerprint:
            return {}
        if self._protected.intersection(node.subjects):
            return {}
        return {key: tuned for key, tuned in row.fitted.keys.items() if key in node.fitted.keys}


def _require_identity(name: str, fingerprint: object) -> None:
    """Raise ValueError unless a request identifies the model of a robot that is not known."""
    if not isinstance(fingerprint, str) or not fingerprint:
        raise ValueError("this robot's file is not known, so give the `fingerprint` of its model")
    if not (fingerprint.isalnum() and len(fingerprint) <= FINGERPRINT_CHARACTERS_MAX):
        raise ValueError('the `fingerprint` is invalid')
    if not (name.isidentifier() and len(name) <= NODE_CHARACTERS_MAX):
        raise ValueError('the name of the node is invalid')
