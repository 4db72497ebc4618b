"""The policy keys of a subject, each declared once, as node parameters `subject.<name>.<key>`."""

from __future__ import annotations

from collections.abc import Container

from swarm_consensus.core.decisions.types import Gossip
from swarm_consensus.core.settings.parameter import Parameter

SUBJECT_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'labels',
        [],
        'The possible answers, in the order of the outputs of the models. Empty: the labels that '
        'its classifiers record, or without classifiers it is decided only by proposals.',
        element=str,
    ),
    Parameter(
        'level',
        'committed',
        'How firm an answer is: `fused` never waits for a majority, `agreed` needs no leader and '
        'tolerates robots that lie, `committed` goes into the replicated log.',
        choices=('fused', 'agreed', 'committed'),
    ),
    Parameter(
        'confidence', 0.8, 'Probability that the best label must reach.', minimum=0.0, maximum=1.0
    ),
    Parameter(
        'quorum', 'majority', 'How many robots must have evidence: `majority`, `all` or a number.'
    ),
    Parameter(
        'settle',
        0.05,
        'Once there is a quorum, wait so long for robots that are alive and have no evidence yet.',
        's',
        minimum=0.0,
        maximum=60.0,
    ),
    Parameter(
        'deadline',
        1.0,
        'Time from the first evidence until `on_deadline` applies.',
        's',
        minimum=0.01,
        maximum=3600.0,
    ),
    Parameter(
        'on_deadline',
        'decide',
        'At the deadline with a quorum: `decide` takes the best label although it has less than '
        '`confidence`, `give_up` decides nothing.',
        choices=('decide', 'give_up'),
    ),
    Parameter(
        'revise',
        'never',
        '`on_change`: decide again when new evidence favours another label. `never`: a decision '
        'stays.',
        choices=('never', 'on_change'),
    ),
    Parameter(
        'evidence_age_max',
        2.0,
        'Older evidence does not count. 0: no limit.',
        's',
        minimum=0.0,
        maximum=86_400.0,
    ),
    Parameter(
        'half_life',
        0.0,
        'Evidence of this age counts half, of twice this age a quarter. 0: it does not fade. Not '
        'for level `agreed`.',
        's',
        minimum=0.0,
        maximum=86_400.0,
    ),
    Parameter(
        'gossip',
        'exact',
        'How evidence spreads: `exact` sends that of each robot to all (up to a few hundred '
        'robots), `averaging` sends sums (swarms of any size), `robust` also outvotes `liars`. '
        'The last two are for level `fused`.',
        choices=tuple(each.value for each in Gossip),
    ),
    Parameter(
        'liars',
        0,
        'With `gossip: robust`: how many robots may lie. 0: a quarter of the others. The status '
        'is NOT_ROBUST while too few robots hear each other for that.',
        'robots',
        minimum=0,
        maximum=127,
    ),
    Parameter(
        'fusion',
        'log_linear',
        'How evidence is combined: `log_linear` (product of likelihoods), `linear` (mean, more '
        'cautious) or `median`. Level `agreed` also has `plurality`, `weighted_plurality`, '
        '`trimmed_mean` and your own rules as `package.module:function`.',
    ),
    Parameter(
        'support',
        0,
        'Level `agreed`: how many robots must make the same proposal. 0: one more than may lie, '
        'or one if none does.',
        'robots',
        minimum=0,
        maximum=256,
    ),
)

# Exists only in swarm.yaml; the nodes receive the file's content as `labels`.
LABELS_FILE = Parameter(
    'labels_file',
    '',
    'Path of a text file with one label per line, or of a JSON file, instead of `labels`.',
    file=True,
)

SUBJECT_PREFIX = 'subject.'


def subject_parameter_name(subject: str, key: str) -> str:
    """Return the consensus_node parameter name of a key in a subject's policy."""
    return f'{SUBJECT_PREFIX}{subject}.{key}'


def serving(subjects: Container[str], name: str) -> str:
    """Return the subject whose policy applies to a name: itself, its longest prefix, or ''."""
    while name and name not in subjects:
        name = name.rpartition('/')[0]
    return name
