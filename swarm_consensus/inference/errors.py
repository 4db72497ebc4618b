"""Inference errors for invalid configuration, invalid frames and invalid model outputs."""

from __future__ import annotations

from collections.abc import Sequence

ERROR_CHARACTERS_MAX = 400


class ModelError(Exception):
    """The model or its settings are invalid; the message suggests a fix."""


class MissingSettingError(ModelError):
    """
    A model can be read in several ways, and only a setting decides.

    :ivar key: the name of the setting.
    :ivar choices: its possible values, the likeliest first.
    """

    def __init__(self, reason: str, key: str, choices: Sequence[str]) -> None:
        self.reason = reason
        self.key = key
        self.choices = tuple(choices)
        lines = ' or '.join(f'`{key}: {choice}`' for choice in choices)
        super().__init__(f'{reason}: add {lines}')


def with_model(error: ModelError, model: str) -> str:
    """Return the error message, prefixed with the model file unless it names it already."""
    text = str(error)
    return text if model in text else f'model {model}: {text}'


class FrameError(Exception):
    """A frame of sensor data is invalid; drop it and continue."""


class NonFiniteOutputError(Exception):
    """The model output contains NaN or infinity; drop it and continue."""


class InvalidOutputError(Exception):
    """The model output is not of the declared kind."""


def describe_error(error: BaseException) -> str:
    """Shorten a library's error to one readable line."""
    text = ' '.join(str(error).split())
    if len(text) > ERROR_CHARACTERS_MAX:
        text = text[:ERROR_CHARACTERS_MAX] + ' ...'
    return text
