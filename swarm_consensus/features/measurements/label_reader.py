"""Reads a belief from a field that is true or false, or that has a label. Needs no ROS."""

from __future__ import annotations

import math
from typing import Any

from swarm_consensus.features.measurements.settings import MeasurementSettings
from swarm_consensus.inference.fields.paths import field_path
from swarm_consensus.inference.fields.validity import (
    FieldError,
    NothingToMeasureError,
    WrongFieldError,
    kind_of,
)
from swarm_consensus.inference.labels import abridged

# True is the second of two labels, unless the first is one of these.
_TRUE_LABELS = ('true', 'yes', 'on', 'present')
_CHARACTERS_SHOWN = 40


class LabelReader:
    """
    Reads the labels of one subject.

    :raises ValueError: the settings are invalid; the message begins with the parameter.
    """

    def __init__(self, settings: MeasurementSettings) -> None:
        labels = settings.labels
        for key in ('deviation', 'deviation_fields', 'variance_fields'):
            if getattr(settings, key):
                raise ValueError(f'{key} is for numbers; a topic of labels has an `accuracy`')
        if len(settings.fields) > 1:
            raise ValueError('fields must name one field, which has the label')
        if not 1.0 / len(labels) < settings.accuracy < 1.0:
            raise ValueError(
                'accuracy must be the share of the messages that are right, above '
                f'{1.0 / len(labels):.2g} and below 1'
            )
        self._labels = labels
        self._path = field_path(settings.fields[0] if settings.fields else 'data')
        self._right = math.log(settings.accuracy)
        self._wrong = math.log((1.0 - settings.accuracy) / (len(labels) - 1))

    def read(self, message: Any) -> list[float]:
        """Return the log-likelihood of each label; raise FieldError."""
        given = self._index_of(self._path.walk(message)[-1].content)
        return [self._right if at == given else self._wrong for at in range(len(self._labels))]

    def _index_of(self, content: Any) -> int:
        labels = self._labels
        field = self._path.text
        if isinstance(content, bool):
            if len(labels) != 2:
                raise WrongFieldError(f'{field} is true or false: the subject needs two labels')
            return int(content != (labels[0].lower() in _TRUE_LABELS))
        if not isinstance(content, str):
            raise WrongFieldError(f'{field} is no bool or string: its type is {kind_of(content)}')
        if not content:
            raise NothingToMeasureError(f'{field} is empty')
        if content not in labels:
            shown = repr(content[:_CHARACTERS_SHOWN])
            raise FieldError(f'{field} is no label: it is {shown}, and not {abridged(labels)}')
        return labels.index(content)
