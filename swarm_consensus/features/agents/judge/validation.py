"""
Validates the parameters of agent_node, for the node and for `swarm check`. Needs no ROS.

A rule that keeps the node from starting belongs here. Errors are ValueError, with what to change.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.core.base.values import value
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.features.agents.judge.endpoint_settings import (
    chat_url,
    read_key,
    request_fields,
    variable_problem,
)
from swarm_consensus.features.agents.judge.examples import Example, read_examples
from swarm_consensus.features.agents.judge.question import Case, LabelQuestion
from swarm_consensus.inference.errors import FrameError

PIXELS_MAX = 16_777_216


@value
class JudgeSettings:
    """
    The validated parameters of agent_node.

    :param fields: added to each request.
    :param examples: cases with the index of their correct label.
    """

    url: str
    fields: dict[str, Any]
    question: LabelQuestion
    examples: list[tuple[Case, int]]


def validate_judge(values: Mapping[str, Any]) -> tuple[JudgeSettings, str]:
    """Return the settings, and apart from them the API key, which must not be printed."""
    labels = values['labels']
    if len(labels) < 2:
        raise ValueError('labels must be those of the subject, two or more')
    if problem := variable_problem(values['key_variable']):
        raise ValueError(f'key_variable {problem}')
    if values['input'] != 'none':
        validate_topic('topic', values['topic'])
    name = 'endpoint'
    try:
        url = chat_url(values['endpoint'])
        name = 'request'
        fields = request_fields(values['request'])
        name = 'labels'
        question = LabelQuestion(values['question'], labels)
    except ValueError as error:
        raise ValueError(f'{name}: {error}') from None
    if values['model']:
        fields = {'model': values['model']} | fields
    key = read_key(values['key_variable'], values['key_file'])
    examples: Sequence[Example] = ()
    if values['examples']:
        try:
            examples = read_examples(Path(values['examples']), labels)
        except SwarmFileError as error:
            raise ValueError(str(error)) from None
    side_max = values['picture_side_max']
    known = [(_case(each, side_max), labels.index(each.answer)) for each in examples]
    return JudgeSettings(url, fields, question, known), key


def _case(example: Example, side_max: int) -> Case:
    if example.picture is None:
        return Case(example.notes)
    # Pillow takes time to import, and most models get no images.
    from swarm_consensus.features.agents.images import jpeg
    from swarm_consensus.inference.compressed import decode_file

    try:
        pixels = decode_file(example.picture.read_bytes(), PIXELS_MAX)
        return Case(example.notes, jpeg(pixels, side_max)[0])
    except (OSError, FrameError) as error:
        raise ValueError(f'{example.picture} is not a valid image: {error}') from None
