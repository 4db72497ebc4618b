"""The policy keys of a subject, as node parameters `subject.<name>.<key>`."""

from __future__ import annotations

from collections.abc import Container, Mapping
from typing import Annotated, Any, Literal, Self

from swarm_consensus.core.base.parameter import Option, Parameter, SettingsGroup, Value
from swarm_consensus.core.base.units import MILLISECOND, SECOND

CONFIDENCE = 0.9
# Robots with the same model, map or kind of sensor share most of their mistakes.
CORRELATION = 0.9
# Enough for a model that takes up to 1.3 s an image.
EVIDENCE_AGE_MAX_S = 3.0
# By default, a decision outlasts its evidence by this much.
EXPIRY_MARGIN_S = 2.0
TIME_LIMIT_S_MAX = 86_400.0


class SubjectSettings(SettingsGroup):
    """The policy of a subject, as users write it; `dependent_defaults` changes some defaults."""

    labels: Annotated[tuple[str, ...], Option(tier='main')] = ()
    """The possible answers, in the order of the models' outputs. Empty: the labels stored in the
    subject's classifiers; without classifiers, only proposals decide the subject."""
    numbers: Annotated[tuple[str, ...], Option(tier='main')] = ()
    """Instead of `labels`: the names of the numbers that the robots measure. The answer has a value
    and a 95 % interval for each."""
    tolerance: Annotated[tuple[float, ...], Option(0.0, 1e12, may_be_single=True, tier='main')] = ()
    """For `numbers`, one for all or one for each: an answer is DECIDED if its interval reaches no
    further than this from the value, and is revised when the value has moved by this much. For
    the numbers `latitude` and `longitude` it is in metres."""
    angles: tuple[str, ...] = ()
    """Those of `numbers` that are angles in radians, and wrap round."""
    frame: str = 'map'
    """For `numbers`: the frame that all robots share, into which the points and poses of
    `measurements` are transformed."""
    zone: Annotated[tuple[float, ...], Option(unit='m')] = ()
    """With `detect`: a polygon in the frame of the map, as `[[x, y], ...]`. Each robot gives
    evidence only for the part that it sees. It changes the defaults of other keys, as
    docs/zones.md lists. As a ROS parameter it is a flat list."""
    level: Annotated[Literal['fused', 'agreed', 'committed'], Option(tier='main')] = 'committed'
    """Consistency level: `fused` never waits for a majority, `agreed` needs no leader and tolerates
    robots that lie, `committed` goes into the replicated log."""
    confidence: Annotated[float, Option(0.0, 1.0, tier='main')] = CONFIDENCE
    """Probability that the best label must reach. Not for `numbers`."""
    correlation: Annotated[float, Option(0.0, 1.0, tier='main')] = CORRELATION
    """How much the robots share their mistakes: with `fusion: log_linear`, n beliefs count as
    n / (1 + (n - 1) * correlation). The default suits robots with the same model, and
    `swarm calibrate` measures it. 0: their errors are independent."""
    quorum: Annotated[str, Option(tier='main')] = 'majority'
    """How many robots must have evidence: `majority`, `all` or a number. With `fusion: any`, a
    sure sighting needs no quorum, and `majority` means `all`."""
    settle_ns: Annotated[int, Option(0.0, 60.0, 's')] = 50 * MILLISECOND
    """Time to wait, once there is a quorum, for live robots that have no evidence yet."""
    deadline_ns: Annotated[int, Option(0.01, 3600.0, 's', tier='main')] = SECOND
    """Time from the arrival of the first evidence until `on_deadline` applies."""
    on_deadline: Literal['decide', 'give_up'] = 'decide'
    """Action at the deadline if there is a quorum: `decide` takes the best label even if it is
    below `confidence`, `give_up` decides nothing."""
    revise: Literal['never', 'on_change'] = 'on_change'
    """`on_change`: decide again when new evidence favours another label. `never`: a decision is
    final; this is the default without `labels` or `numbers`, and for the `objects_subject`."""
    evidence_age_max_ns: Annotated[int, Option(0.0, TIME_LIMIT_S_MAX, 's')] = round(
        EVIDENCE_AGE_MAX_S * SECOND
    )
    """Maximum age of evidence; older evidence is ignored. In swarm.yaml, a judge's `period` or a
    model's low `rate_max` lengthens the default. 0: no limit."""
    expires_after_ns: Annotated[int, Option(0.0, TIME_LIMIT_S_MAX, 's', tier='main')] = round(
        (EVIDENCE_AGE_MAX_S + EXPIRY_MARGIN_S) * SECOND
    )
    """A decision becomes UNDECIDED when the evidence that last supported it is this old, until
    evidence supports it again. It also limits `evidence_age_max`. The default is 2 s above that,
    and 0 if that is 0 or decisions are final. 0: a decision stays in force, as proposed values
    always do."""
    keep_ns: Annotated[int, Option(0.0, 31_536_000.0, 's')] = 0
    """Time for which an instance, such as `sign/object_17`, is kept after its last decision or
    evidence. It is then forgotten. 0: no time limit."""
    half_life_ns: Annotated[int, Option(0.0, 86_400.0, 's')] = 0
    """Age at which the weight of evidence is halved. 0: no decay. Not for level `agreed`."""
    gossip: Literal['exact', 'averaging', 'robust'] = 'exact'
    """How evidence spreads: `exact` sends each robot's evidence to all (up to a few hundred
    robots), `averaging` sends sums (swarms of any size), `robust` also tolerates `liars`. The last
    two are for level `fused`."""
    liars: Annotated[int, Option(0, 127, 'robots')] = 0
    """With `gossip: robust`: how many robots may lie. 0: a quarter of the others. The status is
    NOT_ROBUST while the network is too sparse to tolerate that many."""
    fusion: str = 'log_linear'
    """How evidence is combined: `log_linear` (product of likelihoods), `linear` (mean, more
    cautious), `median`, or `any` (sightings of the second of two labels add up, and nothing
    outweighs them). For labels, level `agreed` also has `plurality`, `weighted_plurality`,
    `trimmed_mean` and your own rules as `package.module:function`. For `numbers`, its default is
    `median`."""
    support: Annotated[int, Option(0, 256, 'robots')] = 0
    """Level `agreed`: how many robots must make the same proposal. 0: one more than the number of
    tolerated liars."""

    @classmethod
    def from_values(cls, values: Mapping[str, Any], prefix: str = '', /, **derived: Any) -> Self:
        """Return the settings; a missing key has the default that suits the given ones."""
        given = subject_keys(values, prefix)
        return super().from_values(dependent_defaults(given) | given, **derived)


def subject_keys(values: Mapping[str, Any], prefix: str) -> dict[str, Any]:
    """Return the keys of one subject among parameter values whose names have a prefix."""
    names = (each.name for each in SUBJECT_PARAMETERS)
    return {name: values[prefix + name] for name in names if prefix + name in values}


def dependent_defaults(given: Mapping[str, Any], *, is_final: bool = False) -> dict[str, Value]:
    """
    Return the defaults that follow from the given keys of a subject.

    :param is_final: whether a feature uses the subject for things that do not change.
    """
    takes_evidence = bool(given.get('labels') or given.get('numbers'))
    revise = default_revise(given, is_final=is_final or not takes_evidence)
    follows_sensors = given.get('revise', revise) == 'on_change' or given.get('level') == 'fused'
    expires_after_s = default_expiry_s(given) if takes_evidence and follows_sensors else 0.0
    defaults: dict[str, Value] = {'revise': revise, 'expires_after': expires_after_s}
    if given.get('numbers') and given.get('level') == 'agreed':
        # One robot that lies could move a mean anywhere.
        defaults['fusion'] = 'median'
    return defaults


def default_revise(given: Mapping[str, Any], *, is_final: bool) -> str:
    """Return the default of `revise`; a subject that is told to expire cannot be final."""
    return 'never' if is_final and not given.get('expires_after') else 'on_change'


def default_expiry_s(given: Mapping[str, Any]) -> float:
    """Return the default of `expires_after` for a subject that follows its sensors."""
    age_max_s = float(given.get('evidence_age_max', EVIDENCE_AGE_MAX_S))
    if not age_max_s:
        return 0.0
    # With sums, evidence may last only half as long as the decision (`evidence_age_limit_ns`).
    least_s = 2 * age_max_s if given.get('gossip') == 'averaging' else 0.0
    return min(max(age_max_s + EXPIRY_MARGIN_S, least_s), TIME_LIMIT_S_MAX)


SUBJECT_PARAMETERS = SubjectSettings.parameters()

# Exists only in swarm.yaml; the nodes receive the file's content as `labels`.
LABELS_FILE = Parameter(
    'labels_file',
    '',
    'Path of a label file, such as labels.txt or data.yaml, instead of `labels`.',
    file=True,
    tier='main',
)


class QuestionSettings(SettingsGroup):
    """Keys that exist only in swarm.yaml; inference/subjects/yaml_keys.py resolves them."""

    detect: Annotated[tuple[str, ...], Option(may_be_single=True, tier='main')] = ()
    """Only in swarm.yaml, instead of `labels`: one or more labels of a detector. The answer is
    `present` if the robots see such an object, and otherwise `absent`. It changes the defaults of
    other keys, as docs/detectors.md lists."""
    same_place: Annotated[bool, Option(tier='main')] = False
    """With `detect`: the robots look at the same place, so `absent` needs evidence from only a
    majority of those with the detector. False: from all. A sighting always prevents `absent`."""
    image_zone: Annotated[tuple[float, ...], Option(0.0, 1.0)] = ()
    """Only in swarm.yaml, with `detect` and one fixed camera: a polygon in its image, as
    `[[x, y], ...]` in fractions of the width and height. Only boxes that stand in it count."""
    select: Annotated[tuple[str, ...], Option(may_be_single=True)] = ()
    """Only in swarm.yaml, instead of `labels`: some labels of a classifier, or a mapping from each
    answer to its labels. All remaining labels are the answer `other`."""


QUESTION_PARAMETERS = QuestionSettings.parameters()

SUBJECT_PREFIX = 'subject.'


def subject_parameter_name(subject: str, key: str) -> str:
    """Return the consensus_node parameter name of a key in a subject's policy."""
    return f'{SUBJECT_PREFIX}{subject}.{key}'


def serving(subjects: Container[str], name: str) -> str:
    """Return the subject whose policy applies to a name: itself, its longest prefix, or ''."""
    while name and name not in subjects:
        name = name.rpartition('/')[0]
    return name
