"""The parameters of agent_node, each declared once."""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

JUDGE_PARAMETERS: tuple[Parameter, ...] = (
    Parameter('autostart', True, 'Configure and activate at start, without a lifecycle manager.'),
    Parameter(
        'robot', '', 'Name of this robot in its beliefs. Empty: the last part of the namespace.'
    ),
    Parameter('subject', '', 'The subject on which the model gives evidence.', required=True),
    Parameter('labels', [], 'The possible answers, in the order of the subject.', element=str),
    Parameter(
        'question',
        '',
        'What the model is asked, such as `Is the door open?`. It chooses one of the labels.',
        required=True,
    ),
    Parameter(
        'endpoint',
        '',
        'URL of an OpenAI-compatible API, such as `http://127.0.0.1:8080/v1`.',
        required=True,
    ),
    Parameter(
        'model',
        '',
        'Name of the model, as the endpoint calls it. Empty: the endpoint has only one.',
    ),
    Parameter('key_variable', '', 'Environment variable with the API key. Empty: see `key_file`.'),
    Parameter(
        'key_file', '', 'File with the API key, and nothing else. Empty: there is none.', file=True
    ),
    Parameter(
        'request', '', 'Further fields of each request, as a JSON object. `null` takes a field out.'
    ),
    Parameter(
        'timeout', 30.0, 'An answer that takes longer is none.', 's', minimum=0.1, maximum=3600.0
    ),
    Parameter(
        'period',
        10.0,
        'Time from one judgement to the next.',
        's',
        minimum=0.1,
        maximum=86_400.0,
        tunable=True,
    ),
    Parameter(
        'asks',
        4,
        'How often the model is asked for one judgement, each time with the labels in another '
        'order.',
        minimum=1,
        maximum=100,
    ),
    Parameter(
        'examples',
        '',
        'YAML file with examples whose answers are known, by which the model is calibrated at the '
        'start. Empty: its answers count little.',
        file=True,
    ),
    Parameter(
        'recall',
        '',
        'What the robots are asked to remember for the model, in words; needs `consensus.memory`. '
        'Empty: nothing.',
    ),
    Parameter(
        'recall_kinds',
        ['note', 'object'],
        'Kinds of memories that the model gets. With `decision` it hears its own answers again.',
    ),
    Parameter('recall_count', 5, 'Most memories that the model gets.', minimum=1, maximum=100),
    Parameter(
        'recall_age_max',
        0.0,
        'The model gets no older memories. 0: of any age.',
        's',
        minimum=0.0,
        maximum=1e9,
    ),
    Parameter(
        'input',
        'none',
        'The pictures that the model gets: sensor_msgs Image, CompressedImage or none.',
        choices=('none', 'image', 'compressed_image'),
    ),
    Parameter(
        'topic',
        '',
        'Topic of the pictures, relative to the namespace. Empty: `image` or `image/compressed`.',
    ),
    Parameter(
        'reliability',
        'auto',
        'DDS reliability of the subscription to the pictures, as for inference_node.',
        choices=('auto', 'best_effort', 'reliable'),
    ),
    Parameter(
        'picture_side_max',
        1024,
        'Larger pictures are made smaller before they are sent.',
        'pixels',
        minimum=16,
        maximum=8192,
    ),
)
