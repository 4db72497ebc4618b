"""The JSON of the topics `model_assignments` and `model_status`, which stay on the robot."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import PurePath
import re
from typing import Any

import msgspec

from swarm_consensus.core.base.values import value
from swarm_consensus.core.settings.value_check import check_value

# The settings that describe a file. The others describe the robot, and a push cannot change them.
FILE_SETTINGS = (
    'output',
    'output_kind',
    'temperature',
    'prior',
    'detector',
    'activation',
    'classes',
    'score_min',
    'sighting_score',
    'overlap_max',
    'layout',
    'color',
    'input_width',
    'input_height',
    'input_length',
    'resize',
    'fit',
    'crop_fraction',
    'normalisation',
    'scale',
    'mean',
    'std',
    'stretch_range',
    'stretch_limits',
    'deviation',
    'deviation_from',
    'deviation_output',
)
# The `verdict` of a node that has not tried the candidate yet, for this reason.
BUILDING_ENGINE = 'building a TensorRT engine'
# The leader reads this from the verdicts of other robots, so it is part of docs/wire.md.
_SAME_LABELS = 'same labels, '
_AGREEMENT = 'agrees on {} of {} live images'


@value
class FileOffer:
    """
    A pushed file. The default is the file of swarm.yaml.

    :param path: '' until the file has arrived.
    :param labels: () for those of swarm.yaml.
    :param settings: a JSON object with some of `FILE_SETTINGS`.
    :param kept: the `RunnerStatus.preprocessing` of the file that it replaced.
    """

    revision: int = 0
    path: str = ''
    labels: tuple[str, ...] = ()
    settings: str = '{}'
    kept: str = ''

    def overrides(self) -> dict[str, Any]:
        """Return the parameters that it replaces; raise ValueError if they are invalid."""
        found = file_settings(self.settings)
        if self.revision:
            found['model'] = self.path
        if self.labels:
            found |= {'labels': list(self.labels), 'labels_file': ''}
        return found


@value
class ModelAssignment:
    """The file that the nodes of a model must run, and one to try within `time_max_s` an image."""

    current: FileOffer = FileOffer()
    candidate: FileOffer | None = None
    time_max_s: float = 0.0


@value
class RunnerStatus:
    """
    The report of an inference_node; most fields are those of msg/ModelRunner.msg.

    :param preprocessing: the JSON of a `KeptPreprocessing` for the running file; '' if swarm.yaml
        says all about it.
    """

    node: str
    subject: str = ''
    revision: int = 0
    sha256: str = ''
    problem: str = ''
    tried: int = 0
    accepted: bool = False
    verdict: str = ''
    preprocessing: str = ''


def describe_agreement(same: int, images: int, *, has_same_labels: bool) -> str:
    """Return the part of a verdict that compares the answers of two files."""
    if not images:
        return 'no live images'
    return (_SAME_LABELS if has_same_labels else '') + _AGREEMENT.format(same, images)


def read_agreement(verdict: str) -> tuple[int, int]:
    """Return `same` and `images` of a verdict on a file with the same labels, or else zeros."""
    found = re.search(_SAME_LABELS + _AGREEMENT.format('([0-9]+)', '([0-9]+)'), verdict)
    return (int(found[1]), int(found[2])) if found else (0, 0)


def model_name(values: Mapping[str, Any]) -> str:
    """Return the name under which a node's model is pushed, given the node's parameters."""
    return str(values.get('model_name') or PurePath(values['model']).stem)


def file_settings(text: str) -> dict[str, Any]:
    """Parse and validate `FileOffer.settings`; raise ValueError if they are invalid."""
    # Imported late: consensus_node needs only the values of this module.
    from swarm_consensus.inference.settings import INFERENCE_PARAMETERS

    try:
        given = msgspec.json.decode(text, type=dict[str, Any])
    except (msgspec.DecodeError, RecursionError) as error:
        raise ValueError(f'the settings are invalid: {error}') from None
    if unknown := given.keys() - FILE_SETTINGS:
        raise ValueError(f'a push cannot set {min(unknown)!r}, only {", ".join(FILE_SETTINGS)}')
    return {x.name: check_value(x, given[x.name]) for x in INFERENCE_PARAMETERS if x.name in given}
