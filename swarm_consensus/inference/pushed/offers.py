"""The JSON of the topics `model_assignments` and `model_status`, which stay on the robot."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import PurePath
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
    'overlap_max',
    'layout',
    'color',
    'input_width',
    'input_height',
    'input_length',
    'resize',
    'fit',
    'scale',
    'mean',
    'std',
    'stretch_range',
    'stretch_limits',
)


@value
class FileOffer:
    """
    A pushed file. The default is the file of swarm.yaml.

    :param path: '' until the file has arrived.
    :param labels: () for those of swarm.yaml.
    :param settings: a JSON object with some of `FILE_SETTINGS`.
    """

    revision: int = 0
    path: str = ''
    labels: tuple[str, ...] = ()
    settings: str = '{}'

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
    """The report of an inference_node; the fields are those of msg/ModelRunner.msg."""

    node: str
    subject: str = ''
    revision: int = 0
    sha256: str = ''
    problem: str = ''
    tried: int = 0
    accepted: bool = False
    verdict: str = ''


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
