"""Conversion of consensus_node's ROS parameters to runtime settings."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path
import re
from typing import Any

from swarm_consensus.core.decisions.entry_point import load_rule
from swarm_consensus.core.decisions.gossip import gossip_problem, liars_problem
from swarm_consensus.core.decisions.policy import Policy, quorum_of
from swarm_consensus.core.decisions.rule_names import is_entry_point, rule_problem
from swarm_consensus.core.decisions.settings import SUBJECT_PARAMETERS, subject_parameter_name
from swarm_consensus.core.decisions.tolerance import Tolerance, tolerance
from swarm_consensus.core.decisions.types import Gossip, Level
from swarm_consensus.core.ros.same_fields import from_parameters, nanoseconds
from swarm_consensus.core.runtime.config import TIME_PERIOD_NS, RuntimeConfig
from swarm_consensus.core.runtime.events import Tuned
from swarm_consensus.core.settings.consensus_parameters import CONSENSUS_PARAMETERS
from swarm_consensus.core.settings.parameter import Parameter
from swarm_consensus.core.settings.swarm_paths import expanded
from swarm_consensus.core.storage.folder import default_folder, robot_folder
from swarm_consensus.core.storage.recovery import OnDamage
from swarm_consensus.core.transport.hashes import labels_hash
from swarm_consensus.core.transport.key_files import load_keys
from swarm_consensus.core.transport.keys import Keys
from swarm_consensus.features.event_log.settings import STREAM_PARAMETERS, stream_parameter_name
from swarm_consensus.features.models.node.worker import SharedModel
from swarm_consensus.features.models.protocol.blobs import CHUNK_BYTES
from swarm_consensus.features.models.protocol.errors import ParametersError
from swarm_consensus.features.models.protocol.merge import Rule, RuleKind
from swarm_consensus.features.models.protocol.quantise import Encoding
from swarm_consensus.features.models.protocol.wire import NAME_CHARACTERS_MAX
from swarm_consensus.features.recall.settings import MEMORY_KIND_PARAMETERS, memory_parameter_name
from swarm_consensus.features.tasks.node.config import task_settings_from

MODEL_NAME = re.compile(rf'[A-Za-z0-9][A-Za-z0-9_.-]{{0,{NAME_CHARACTERS_MAX - 1}}}')
# Frame overhead in addition to a chunk.
CHUNK_OVERHEAD_BYTES = 500

LEVELS = {'fused': Level.FUSED, 'agreed': Level.AGREED, 'committed': Level.COMMITTED}


def named_parameters(values: Mapping[str, Any]) -> Iterator[Parameter]:
    """Yield the parameters of each subject, stream and memory kind that the values name."""
    for named, keys, name_of in (
        ('subjects', SUBJECT_PARAMETERS, subject_parameter_name),
        ('streams', STREAM_PARAMETERS, stream_parameter_name),
        ('memory_kinds', MEMORY_KIND_PARAMETERS, memory_parameter_name),
    ):
        for name in values.get(named, ()):
            yield from (replace(key, name=name_of(name, key.name)) for key in keys)


def with_defaults(given: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values of all parameters, as the node has them after it has declared them."""
    declared = (*CONSENSUS_PARAMETERS, *named_parameters(given))
    return {each.name: each.default for each in declared} | dict(given)


def robot_from(values: Mapping[str, Any]) -> tuple[RuntimeConfig, Keys | None]:
    """
    Return a robot's runtime settings, and its keys if the swarm uses keys.

    :param values: node parameters by name, including those of each subject.
    :raises ValueError: the settings conflict with each other or the keys; the message suggests a
        fix.
    :raises KeysError: the keys are unusable.
    :raises KeyError: a parameter is missing.
    """
    robots = len(values['robots'])
    policies = tuple(
        policy_from(
            name,
            {
                key.name: values[subject_parameter_name(name, key.name)]
                for key in SUBJECT_PARAMETERS
            },
            robots,
        )
        for name in map(str, values['subjects'])
    )
    keys = keys_from(values)
    config = config_from(values, policies, has_keys=keys is not None)
    if keys is not None:
        check_coin(keys, config)
    return config, keys


def policy_from(name: str, values: Mapping[str, Any], robots: int) -> Policy:
    """
    Return the policy of a subject.

    :param values: the subject's parameters, by key (composition.subject_parameters).
    :param robots: size of the swarm.
    :raises ValueError: a parameter is invalid; the message names the subject and suggests a fix.
    """
    labels = tuple(map(str, values['labels']))
    if len(set(labels)) != len(labels):
        raise ValueError(f'subject.{name}.labels names a label twice: {", ".join(labels)}')
    if labels and len(labels) < 2:
        raise ValueError(f'subject.{name}.labels has one label; there is nothing to decide')
    level = LEVELS.get(str(values['level']))
    if level is None:
        raise ValueError(
            f"subject.{name}.level is '{values['level']}', must be one of {', '.join(LEVELS)}"
        )
    try:
        quorum = quorum_of(str(values['quorum']), robots)
    except ValueError as error:
        raise ValueError(f'subject.{name}: {error}') from None
    support = int(values['support'])
    if not 0 <= support <= robots:
        raise ValueError(
            f'subject.{name}.support is {support}, must be from 0 to the {robots} robots of the '
            'swarm'
        )
    gossip = _gossip(f'subject.{name}.gossip', values, level)
    return Policy(
        name=name,
        labels=labels,
        labels_hash=labels_hash(labels),
        level=level,
        quorum=quorum,
        confidence=float(values['confidence']),
        settle_ns=nanoseconds(values['settle']),
        deadline_ns=nanoseconds(values['deadline']),
        decide_at_deadline=values['on_deadline'] == 'decide',
        revise=values['revise'] == 'on_change',
        evidence_age_max_ns=nanoseconds(values['evidence_age_max']),
        fusion=_rule(f'subject.{name}.fusion', str(values['fusion']), level),
        support=support,
        half_life_ns=nanoseconds(values['half_life']),
        gossip=gossip,
        liars=_liars(f'subject.{name}.liars', values, gossip, robots),
    )


def _liars(place: str, values: Mapping[str, Any], gossip: Gossip, robots: int) -> int:
    """Validate and return the number of lying robots to tolerate."""
    liars = int(values['liars'])
    if problem := liars_problem(gossip, liars, robots):
        raise ValueError(f'{place} {problem}')
    return liars or (robots - 1) // 4


def _gossip(place: str, values: Mapping[str, Any], level: Level) -> Gossip:
    """Return the gossip mode, after checking that the level and the rule allow it."""
    word = str(values['gossip'])
    known = {each.value: each for each in Gossip}
    if word not in known:
        raise ValueError(f"{place} is '{word}', must be one of {', '.join(known)}")
    if problem := gossip_problem(known[word], level, str(values['fusion'])):
        raise ValueError(f'{place} {problem}')
    return known[word]


def _rule(place: str, rule: str, level: Level) -> str:
    """Validate a rule for a level; load a user-defined rule now, not at the first vote."""
    if problem := rule_problem(rule, level):
        raise ValueError(f'{place} {problem}')
    if is_entry_point(rule):
        try:
            load_rule(rule)
        except ValueError as error:
            raise ValueError(f'{place} {error}') from None
    return rule


def has_copies(values: Mapping[str, Any]) -> bool:
    """
    Return whether any event log stream is replicated.

    :raises ValueError: a stream requires more acknowledgements than it has copies.
    """
    found = False
    for stream in map(str, values.get('streams', ())):
        copies, acks = (
            int(values[stream_parameter_name(stream, key)]) for key in ('copies', 'acks')
        )
        if acks > copies:
            raise ValueError(
                f'stream.{stream}.acks is {acks}, and {copies} robots hold the stream; raise '
                f'stream.{stream}.copies, or lower acks'
            )
        found = found or copies > 1
    return found


def config_from(
    values: Mapping[str, Any], policies: tuple[Policy, ...], *, has_keys: bool = False
) -> RuntimeConfig:
    """
    Return the settings of the runtime.

    :param values: parameters of the node, by name.
    :param has_keys: whether the robot has the swarm's keys.
    :raises ValueError: the settings conflict; the message suggests a fix.
    """
    borne = _tolerance(values, policies, has_keys)
    # All other fields have the names of their parameters.
    return from_parameters(
        RuntimeConfig,
        values,
        policies=policies,
        time_period_ns=TIME_PERIOD_NS,
        replace_ns=nanoseconds(values['replace_after']),
        clock_drift_percent=values['clock_drift'],
        agreed_lies=borne.lies,
        agreed_faults=borne.faults,
        agreed_exclude=values['agreed_on_equivocation'] == 'exclude',
        shared_digest_ns=nanoseconds(values['shared_digest_period']),
        shared_retire_ns=nanoseconds(values['shared_retire_after']),
        shared_ahead_ns=nanoseconds(values['shared_clock_ahead_max']),
        open_membership=values['membership'] == 'open',
        objects=values['objects'] or values['map_from_objects'],
        copies=has_copies(values),
        tasks=task_settings_from(values),
    )


def _tolerance(
    values: Mapping[str, Any], policies: tuple[Policy, ...], has_keys: bool
) -> Tolerance:
    """Return the fault tolerance of the agreed level; 0 faults if the level is unused."""
    assumption = str(values['agreed_faults'])
    faults_max = int(values['agreed_faults_max'])
    said = assumption != 'auto' or faults_max != -1
    if not said and all(policy.level is not Level.AGREED for policy in policies):
        return Tolerance(lies=has_keys, faults=0)
    robots = len(values['robots'])
    return tolerance(assumption, faults_max, robots, has_keys=has_keys)


def folder_from(values: Mapping[str, Any]) -> Path:
    """
    Return the directory of the robot's log.

    :raises ValueError: the robot or swarm name is not a valid directory name.
    :raises StorageError: the user has no home directory.
    """
    swarm, robot, base = (str(values[key]) for key in ('swarm', 'robot', 'storage_folder'))
    if not base:
        return default_folder(swarm, robot)
    return robot_folder(expanded(base), swarm, robot)


def keys_from(values: Mapping[str, Any]) -> Keys | None:
    """
    Return the robot's keys, or None if the swarm has none.

    :raises KeysError: the keys are unusable; the message suggests a fix.
    """
    swarm, robot, folder = (str(values[key]) for key in ('swarm', 'robot', 'keys_folder'))
    if not folder:
        return None
    robots = [str(name) for name in values['robots']]
    return load_keys(expanded(folder), swarm, robot, robots)


def check_coin(keys: Keys, config: RuntimeConfig) -> None:
    """
    Check the keys against the swarm's fault tolerance if it uses the common coin.

    :raises ValueError: liars could predict the coin, or too few robots might remain to flip it.
    """
    if not config.agreed_lies:
        return
    dealt, borne, robots = keys.public.faults_max, config.agreed_faults, len(config.robots)
    if dealt < borne or dealt + 1 > robots - borne:
        raise ValueError(
            f'the keys in keys_folder were dealt for {dealt} robots that lie, but these {robots} '
            f'bear {borne}: deal them again with `swarm keys FILE --force` and copy them to all '
            f'robots, or write `agreed_faults_max: {dealt}`'
        )


def models_from(values: Mapping[str, Any]) -> tuple[SharedModel, ...]:
    """
    Return the models that the robot shares with the others, read from their files.

    :raises ValueError: a setting is invalid; the message suggests a fix.
    """
    names = [str(name) for name in values['models']]
    files = [str(file) for file in values['model_files']]
    if not names:
        return ()
    if find_spec('onnx') is None:
        raise ValueError('sharing a model needs onnx: pip install onnx')
    # Imported late, because only robots that share a model need these modules.
    from swarm_consensus.inference.errors import ModelError
    from swarm_consensus.inference.initializers import Blueprint

    if len(files) != len(names) or len(set(names)) != len(names):
        raise ValueError(
            f'models names {len(names)} models and model_files {len(files)} files: give each model '
            'a name of its own, and its file in the same place'
        )
    if int(values['frame_bytes_max']) < CHUNK_BYTES + CHUNK_OVERHEAD_BYTES:
        raise ValueError(
            f'frame_bytes_max is {values["frame_bytes_max"]}, but models are sent in chunks: it '
            f'must be at least {CHUNK_BYTES + CHUNK_OVERHEAD_BYTES}'
        )
    trim = int(values['model_trim'])
    try:
        rule = Rule(RuleKind[str(values['model_merge']).upper()], trim)
    except ParametersError:
        raise ValueError(
            f'model_merge is {values["model_merge"]!r} and model_trim is {trim}: trimmed_mean '
            'leaves out at least 1 at each end, and weighted_mean 0'
        ) from None
    models = []
    for name, file in zip(names, files, strict=True):
        if not MODEL_NAME.fullmatch(name):
            raise ValueError(
                f"model name {name[:120]!r}: use 1 to {NAME_CHARACTERS_MAX} letters, digits, '_', "
                "'-' or '.', with a letter or a digit in front"
            )
        try:
            blueprint = Blueprint(Path(file).expanduser().absolute())
        except ModelError as error:
            raise ValueError(str(error)) from None
        models.append(
            SharedModel(
                name,
                blueprint.architecture,
                blueprint.vector,
                Encoding[str(values['model_encoding']).upper()],
                rule,
                int(values['model_merge_at']),
            )
        )
    return tuple(models)


def trials_from(values: Mapping[str, Any]) -> dict[str, frozenset[str]]:
    """
    Return the names of the inference nodes that evaluate each model's versions.

    :raises ValueError: an entry names a model that the robot does not share.
    """
    nodes: dict[str, set[str]] = {str(name): set() for name in values['models']}
    for entry in values['model_trials']:
        model, _, node = str(entry).partition('/')
        if model not in nodes or not node:
            raise ValueError(
                f'model_trials has {entry!r}: give <model>/<node>, with one of the models '
                f'{", ".join(nodes) or "(there are none)"}'
            )
        nodes[model].add(node)
    return {model: frozenset(names) for model, names in nodes.items()}


def on_damage_from(values: Mapping[str, Any]) -> OnDamage:
    """
    Return the action to take if the log is damaged.

    :raises ValueError: the value is invalid.
    """
    return OnDamage(str(values['storage_on_damage']))


def tuned_from(values: Mapping[str, Any]) -> Tuned:
    """Return the settings that may change while the node is active."""
    return from_parameters(Tuned, values)
