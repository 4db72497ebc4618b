"""The parameters of agent_node."""

from __future__ import annotations

from typing import Annotated, Literal

from swarm_consensus.core.settings.parameter import Option, SettingsGroup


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
    """What the model is asked, such as `Is the door open?`. It chooses one of the labels."""
    endpoint: Annotated[str, Option(required=True)] = ''
    """URL of an OpenAI-compatible API, such as `http://127.0.0.1:8080/v1`."""
    model: str = ''
    """Name of the model, as the endpoint calls it. Empty: the endpoint has only one."""
    key_variable: str = ''
    """Environment variable with the API key. Empty: see `key_file`."""
    key_file: Annotated[str, Option(file=True)] = ''
    """File with the API key, and nothing else. Empty: there is none."""
    request: str = ''
    """Further fields of each request, as a JSON object. `null` takes a field out."""
    timeout: Annotated[float, Option(0.1, 3600.0, 's')] = 30.0
    """An answer that takes longer is none."""
    period: Annotated[float, Option(0.1, 86_400.0, 's', tunable=True)] = 10.0
    """Time from one judgement to the next."""
    asks: Annotated[int, Option(1, 100)] = 4
    """How often the model is asked for one judgement, each time with the labels in another
    order."""
    examples: Annotated[str, Option(file=True)] = ''
    """YAML file with examples whose answers are known, by which the model is calibrated at the
    start. Empty: its answers count little."""
    recall: str = ''
    """What the robots are asked to remember for the model, in words; needs `consensus.memory`.
    Empty: nothing."""
    recall_kinds: tuple[str, ...] = ('note', 'object')
    """Kinds of memories that the model gets. With `decision` it hears its own answers again."""
    recall_count: Annotated[int, Option(1, 100)] = 5
    """Most memories that the model gets."""
    recall_age_max: Annotated[float, Option(0.0, 1e9, 's')] = 0.0
    """The model gets no older memories. 0: of any age."""
    input: Literal['none', 'image', 'compressed_image'] = 'none'
    """The pictures that the model gets: sensor_msgs Image, CompressedImage or none."""
    topic: str = ''
    """Topic of the pictures, relative to the namespace. Empty: `image` or `image/compressed`."""
    reliability: Literal['auto', 'best_effort', 'reliable'] = 'auto'
    """DDS reliability of the subscription to the pictures, as for inference_node."""
    picture_side_max: Annotated[int, Option(16, 8192, 'pixels')] = 1024
    """Larger pictures are made smaller before they are sent."""


JUDGE_PARAMETERS = AgentNodeSettings.parameters()
