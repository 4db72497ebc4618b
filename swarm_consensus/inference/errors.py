"""Inference errors for invalid configuration, invalid frames and invalid model outputs."""

from __future__ import annotations

ERROR_CHARACTERS_MAX = 400


class ModelError(Exception):
    """The model or its settings are invalid; the message suggests a fix."""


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
