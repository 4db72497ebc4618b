"""The parameters of agent_node."""

from __future__ import annotations

from typing import Annotated, Literal

from swarm_consensus.core.base.parameter import Option, SettingsGroup


class AgentNodeSettings(SettingsGroup):
    """The question that a language model judges, and how it is asked."""

    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    robot: str = ''
    """Name of this robot in its beliefs. Empty: the last part of the namespace."""
    subject: Annotated[str, Option(required=True)] = ''
    """The subject on which the model gives evidence."""
    labels: tuple[str, ...] = ()
    """The possible answers, in the order of the subject."""
    question: Annotated[str, Option(required=True)] = ''
    """The question for the model, such as `Is the door open?`. It chooses one of the labels."""
    endpoint: Annotated[str, Option(required=True)] = ''
    """URL of an OpenAI-compatible API, such as `http://127.0.0.1:8080/v1`."""
    model: str = ''
    """Name of the model at the endpoint. Empty: the endpoint serves only one."""
    key_variable: str = ''
    """Environment variable with the API key. Empty: see `key_file`."""
    key_file: Annotated[str, Option(file=True)] = ''
    """File that contains only the API key. Empty: no key file."""
    request: str = ''
    """Additional fields of each request, as a JSON object. `null` removes a field."""
    timeout: Annotated[float, Option(0.1, 3600.0, 's')] = 30.0
    """Timeout of one request to the model."""
    period: Annotated[float, Option(0.1, 86_400.0, 's', tunable=True)] = 10.0
    """Time between two judgements."""
    asks: Annotated[int, Option(1, 100)] = 4
    """Number of requests per judgement, each with the labels in a different order."""
    examples: Annotated[str, Option(file=True)] = ''
    """YAML file with labelled examples that calibrate the model at start. Empty: its answers get
    little weight."""
    recall: str = ''
    """Search text for the memories that the model gets; needs `consensus.memory`. Empty: no
    memories."""
    recall_kinds: tuple[str, ...] = ('note', 'object')
    """Kinds of memories that the model gets. `decision` feeds its own answers back to it."""
    recall_count: Annotated[int, Option(1, 100)] = 5
    """Maximum number of memories that the model gets."""
    recall_age_max: Annotated[float, Option(0.0, 1e9, 's')] = 0.0
    """Maximum age of the memories that the model gets. 0: no limit."""
    input: Literal['none', 'image', 'compressed_image'] = 'none'
    """Message type of the images for the model: sensor_msgs Image, CompressedImage or none."""
    topic: str = ''
    """Topic of the images, relative to the namespace. Empty: `image` or `image/compressed`."""
    reliability: Literal['auto', 'best_effort', 'reliable'] = 'auto'
    """DDS reliability of the image subscription, as for inference_node."""
    picture_side_max: Annotated[int, Option(16, 8192, 'pixels')] = 1024
    """Longest side of an image; larger images are scaled down before they are sent."""


JUDGE_PARAMETERS = AgentNodeSettings.parameters()
