"""The parameters of consensus_node for shared models, each declared once."""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

MODEL_PARAMETERS: tuple[Parameter, ...] = (
    Parameter('models', [], 'Names of the models whose parameters the robots share.', element=str),
    Parameter('model_files', [], 'Paths of their ONNX files, in the same order.', element=str),
    Parameter(
        'model_trials',
        [],
        'Inference nodes of this robot that try new parameters before they are proposed, as '
        '`<model>/<node>`. Empty: none.',
        element=str,
    ),
    Parameter(
        'model_encoding',
        'float16',
        'Number format in which robots send updates of parameters. The rounding error is added to '
        'the next update.',
        choices=('float32', 'float16', 'int8'),
    ),
    Parameter(
        'model_merge',
        'weighted_mean',
        'How contributions are merged: `weighted_mean`, or `trimmed_mean`, which leaves out the '
        '`model_trim` largest and smallest values of each number.',
        choices=('weighted_mean', 'trimmed_mean'),
    ),
    Parameter(
        'model_trim',
        0,
        'With `trimmed_mean`: how many contributions to leave out at each end. As many robots may '
        'be poisoned.',
        'robots',
        minimum=0,
        maximum=100,
    ),
    Parameter(
        'model_merge_at',
        0,
        'The leader merges by itself when there are so many contributions. 0: only when somebody '
        'asks.',
        'robots',
        minimum=0,
        maximum=256,
    ),
)
