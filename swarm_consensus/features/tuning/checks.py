"""Derives the parameters that tell a running robot more about its swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
import hashlib
from pathlib import PurePath
from typing import Any

import msgspec

from swarm_consensus.core.decide.policy.fitted_keys import PIXEL_KEYS, FittedKeys
from swarm_consensus.core.decide.policy.settings import serving
from swarm_consensus.core.settings.schema import YamlSchema
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values
from swarm_consensus.features.tuning.settings import NodeCalibration
from swarm_consensus.inference.pushed.offers import FILE_SETTINGS, model_name
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.inference.subjects.questions import answered_subjects

MODEL_DEFAULTS = {each.name: each.default for each in INFERENCE_PARAMETERS}
FITTED_DEFAULTS = msgspec.convert(MODEL_DEFAULTS, FittedKeys).keys
# These only choose the boxes that a detector publishes; its beliefs do not depend on them.
_BOX_KEYS = ('classes', 'score_min', 'overlap_max')


def node_calibrations(swarm: Swarm, robot: Robot) -> Iterator[NodeCalibration]:
    """Yield the nodes of a robot that have keys to calibrate."""
    for node in (*robot.inference, *robot.detections):
        values: Mapping[str, Any] = {**MODEL_DEFAULTS, **node.parameters}
        if values['detect']:
            fitted = FittedKeys(None, values['sighting_score'], values['absent_after'])
        elif values['task'] == 'classification':
            keys = ('temperature', *PIXEL_KEYS) if 'image' in values['input'] else ('temperature',)
            fitted = msgspec.convert({key: values[key] for key in keys}, FittedKeys)
        else:
            continue
        subjects = {serving(swarm.subjects, name) for name in answered_subjects(values)}
        yield NodeCalibration(
            node=node.name,
            model=model_name(values),
            fingerprint=_fingerprint(values, fitted),
            subjects=tuple(sorted(filter(None, subjects))),
            fitted=fitted,
        )


def _fingerprint(values: Mapping[str, Any], fitted: FittedKeys) -> str:
    keys = sorted(set(FILE_SETTINGS).difference(fitted.keys, _BOX_KEYS))
    # Without the defaults, it stays the same when a release adds a key.
    settings = {key: values[key] for key in keys if values[key] != MODEL_DEFAULTS[key]}
    # The directory differs between machines, and a laptop may not have the file.
    data = msgspec.json.encode([PurePath(values['model']).name, settings])
    return hashlib.blake2b(data, digest_size=6).hexdigest()


def _calibrations(swarm: Swarm, robot: Robot) -> Values:
    entries = [msgspec.json.encode(node).decode() for node in node_calibrations(swarm, robot)]
    return {'model_calibrations': entries} if entries else {}


def _written_expiries(swarm: Swarm) -> Values:
    names = [name for name, keys in swarm.subjects.items() if 'expires_after' in keys]
    return {'written_expiries': names} if names else {}


SCHEMA = YamlSchema(
    consensus=lambda swarm, robot: {**_calibrations(swarm, robot), **_written_expiries(swarm)},
    owned={
        'model_calibrations': 'inference.temperature',
        'written_expiries': 'subjects.<name>.expires_after',
    },
)
