"""The subject that is calibrated: its policy, its robots and their classifiers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Container, Mapping
from dataclasses import fields, replace
from itertools import product
from pathlib import Path
import re
from typing import Any

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.settings import SubjectSettings, serving
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.ros.node.consensus_settings import policy_from
from swarm_consensus.core.settings.draft import EntryDraft
from swarm_consensus.core.settings.problems import listed
from swarm_consensus.core.settings.swarm import Robot, Swarm
from swarm_consensus.features.agreed.protocol.fault_model import FaultModel
from swarm_consensus.features.agreed.settings import AgreedSettings
from swarm_consensus.inference.likelihood import LikelihoodRule, rule_for
from swarm_consensus.inference.settings import DETECTIONS_PARAMETERS, INFERENCE_PARAMETERS
from swarm_consensus.inference.spec import Spec, spec_from
from swarm_consensus.inference.subjects.presence import steady_belief
from swarm_consensus.inference.subjects.questions import (
    answered_subjects,
    grouped,
    has_subject_labels,
    without_camera,
)
from swarm_consensus.operations.calibration.examples import CalibrationError

# The keys and list indices that lead to a mapping in swarm.yaml.
KeyPath = tuple[str | int, ...]
# Values for keys of one mapping in swarm.yaml.
KeyValues = Mapping[str, Any]

_SPEED_KEYS = {'providers', 'provider_options', 'threads_intra', 'threads_inter', 'spin'}
_SPEC_KEYS = {field.name for field in fields(Spec)}
_FITTED_KEYS = {'temperature', 'sighting_score', 'absent_after'}
# A robot that overrides one of these gets fitted values of its own.
_BELIEF_KEYS = _SPEC_KEYS - _SPEED_KEYS | _FITTED_KEYS | {'log_likelihood_min'}
# Below one half, an answer would be DECIDED that is more likely wrong than right.
_CONFIDENCE_MIN = 0.5
_SECTIONS = {'inference': INFERENCE_PARAMETERS, 'detections': DETECTIONS_PARAMETERS}


@value
class ClassifierEntry:
    """
    A classifier, or a detector, that some robots run with the same settings.

    :param section: `inference`, `detections` for the user's own detector, or `measurements`.
    :param values: the parameters of its node, with defaults.
    :param robots: indices into `CalibrationTarget.robots`.
    """

    section: str
    path: KeyPath
    node: str
    values: Mapping[str, Any]
    robots: tuple[int, ...]

    @property
    def name(self) -> str:
        """Return the name of the model's file, or else the topic."""
        return Path(self.values['model']).name if self.has_model else str(self.values['topic'])

    @property
    def has_model(self) -> bool:
        """Return whether the robots run the model themselves."""
        return self.section == 'inference'

    @property
    def temperature(self) -> float:
        """Return the temperature in swarm.yaml."""
        return float(self.values['temperature'])

    @property
    def detects(self) -> bool:
        """Return whether it is a detector."""
        return bool(self.values['detect'])

    def answered(self, subject: str) -> str:
        """Return a detector's name for a subject, which may have an instance and a camera."""
        names = grouped(self.values['detect'])
        return next(name for name in names if serving({subject}, without_camera(name)))

    def rule(self, temperature: float) -> LikelihoodRule:
        """Return the rule by which the node would turn logits into a belief."""
        return rule_for(spec_from(self.values), temperature, self.values['log_likelihood_min'])

    def beliefs(self, logits: Floats) -> Floats:
        """Return the beliefs for some rows of `Examples.logits`."""
        if self.detects:
            rows = [steady_belief(score, self.values['sighting_score']) for score in logits[:, 0]]
            return np.reshape(rows, (-1, 2))
        labels = self.values['labels'] if self.values['select'] else ()
        own = logits[..., : len(labels) or None]
        return self.rule(self.temperature).from_logits(own).astype(np.float64)

    def with_values(self, changes: KeyValues) -> ClassifierEntry:
        """Return the entry with other parameters."""
        return replace(self, values={**self.values, **changes})


@value
class CalibrationTarget:
    """
    A subject of a swarm.

    :param policy: its quorum includes what the level `agreed` adds.
    :param court: the robots' weights, and the fault model.
    :param classifiers: empty if only other nodes publish the beliefs.
    :param is_single_look: whether each thing is seen by one robot. With `fusion: any`, that must
        be enough, even if the robots look at the same place.
    :param confidence_min: the lowest `confidence` that may be chosen.
    """

    policy: Policy
    robots: tuple[str, ...]
    court: FaultModel
    classifiers: tuple[ClassifierEntry, ...]
    is_single_look: bool = False
    confidence_min: float = _CONFIDENCE_MIN

    @property
    def observers(self) -> list[int]:
        """Return the indices of the robots with a classifier, or of all if none has one."""
        with_model = sorted(robot for entry in self.classifiers for robot in entry.robots)
        return with_model or list(range(len(self.robots)))

    @property
    def detects(self) -> bool:
        """Return whether detectors answer the subject."""
        return any(entry.detects for entry in self.classifiers)

    @property
    def detected_classes(self) -> list[str]:
        """Return the classes of the subject's `detect`."""
        detectors = (entry for entry in self.classifiers if entry.detects)
        groups = (grouped(x.values['detect'])[x.answered(self.policy.name)] for x in detectors)
        return sorted({name for group in groups for name in group})

    def for_images(self) -> CalibrationTarget:
        """Return the target for labelled images. With `fusion: any`, robots share no things."""
        self._require_one_entry_a_robot()
        if not all(entry.has_model for entry in self.classifiers):
            raise CalibrationError(
                'your own detector under `detections` cannot be run on images; give a recording '
                'of its topic, and --truth'
            )
        if self.policy.fusion != ANY:
            return self
        return replace(self, policy=replace(self.policy, quorum=1), is_single_look=True)

    def for_beliefs(self) -> CalibrationTarget:
        """
        Return the target for recorded beliefs, without classifiers unless they can be fitted.

        A summed or clipped belief does not give the logits back. With `fusion: any`, the true label
        of the swarm is not that of each robot's view.
        """
        self._require_one_entry_a_robot()
        have_logits = not self.detects and all(
            has_subject_labels(entry.values) for entry in self.classifiers
        )
        return self if have_logits and self.policy.fusion != ANY else replace(self, classifiers=())

    def _require_one_entry_a_robot(self) -> None:
        for robot, count in Counter(self.observers).items():
            if count > 1:
                raise CalibrationError(
                    f'{self.robots[robot]} has {count} classifiers for "{self.policy.name}"; '
                    'calibrate a copy of swarm.yaml with one of them'
                )


def target_of(swarm: Swarm, subject: str | None) -> CalibrationTarget:
    """
    Return a subject; None means the only one with labels.

    :raises CalibrationError: there is no such subject.
    """
    names = [name for name, values in swarm.subjects.items() if values.get('labels')]
    if not names:
        raise CalibrationError(f'{swarm.file.name} has no subject with labels')
    if subject is None and len(names) == 1:
        subject = names[0]
    if subject is None or subject not in names:
        raise CalibrationError(f'--subject must be one of: {listed(names)}')
    if swarm.subjects[subject].get('zone'):
        raise CalibrationError(
            f'{subject} has a `zone`, which images alone cannot answer; fit `sighting_score` to a '
            'subject with only `detect` on the same detector'
        )
    robots = tuple(robot.name for robot in swarm.robots)
    consensus = {**swarm.robots[0].consensus, 'robots': robots}
    try:
        settings = SubjectSettings.from_values(swarm.subjects[subject])
        policy = policy_from(subject, settings, len(robots))
        agreed = AgreedSettings.for_robot(consensus, (policy,), bool(swarm.keys_folder))
    except ValueError as error:
        raise CalibrationError(f'{swarm.file.name}: {error}') from error
    weights = {robot.name: _weight(robot) for robot in swarm.robots}
    court = FaultModel(weights, agreed.faults, agreed.lies)
    if policy.level is Level.AGREED:
        policy = replace(policy, quorum=court.quorum(policy))
    target = CalibrationTarget(policy, robots, court, _classifiers(swarm, policy))
    if not target.detects:
        return target
    # A lower value would let a short miss give `absent`, which single things cannot justify.
    return replace(target, confidence_min=min(policy.confidence, SubjectSettings().confidence))


def _weight(robot: Robot) -> float:
    weight = robot.consensus.get('weight', 1.0)
    assert isinstance(weight, int | float)
    return weight


def _classifiers(swarm: Swarm, policy: Policy) -> tuple[ClassifierEntry, ...]:
    entries: dict[KeyPath, ClassifierEntry] = {}
    for (index, robot), section in product(enumerate(swarm.robots), _SECTIONS):
        defaults = {parameter.name: parameter.default for parameter in _SECTIONS[section]}
        drafts = swarm.source.robots[index].nodes[section]
        for node, draft in zip(robot.sections[section], drafts, strict=True):
            served = (serving(swarm.subjects, x) for x in answered_subjects(node.parameters))
            if policy.name not in served:
                continue
            path = key_path(draft, _BELIEF_KEYS)
            values = {**defaults, **node.parameters}
            if not values['detect'] and has_subject_labels(values):
                values['labels'] = list(policy.labels)
            entry = entries.get(path, ClassifierEntry(section, path, node.name, values, robots=()))
            entries[path] = replace(entry, robots=(*entry.robots, index))
    return tuple(entries.values())


def key_path(node: EntryDraft, keys: Container[str]) -> KeyPath:
    """Return the path of a robot's overrides if they have one of the keys, or else of the entry."""
    overrides = (
        setting.path.rpartition('.')[0]
        for key, setting in node.settings.items()
        if key in keys and setting.path.startswith('robots')
    )
    steps = re.findall(r'\w+', next(overrides, node.path))
    return tuple(int(step) if step.isdigit() else step for step in steps)
