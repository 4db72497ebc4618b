"""Validates requested keys against a robot's policies, and turns them into changes for the log."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import fields
from typing import Any

import msgspec

from swarm_consensus.core.decide.policy.policy import quorum_of
from swarm_consensus.core.decide.policy.settings import SUBJECT_PARAMETERS
from swarm_consensus.core.decide.policy.tuning import (
    PoliciesInForce,
    PolicyTuning,
    can_switch_fusion,
    tuned_keys,
)
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.types import Gossip, Level
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.features.agreed.settings import AgreedSettings
from swarm_consensus.features.tuning.protocol import (
    ModelChange,
    SubjectChange,
    TuningAction,
    TuningOperation,
)
from swarm_consensus.features.tuning.settings import TuningSettings

TUNABLE_KEYS = tuple(field.name for field in fields(PolicyTuning))
DEFAULT_KEYS = {key.name: key.default for key in SUBJECT_PARAMETERS if key.name != 'labels'}
QUOTED_CHARACTERS_MAX = 64
_Requested = int | float | str | tuple[float, ...] | None
DESPITE_LIARS = (
    'tolerates lying robots, and the log does not. Restart the robots with this change, or with '
    '`consensus: {tune_despite_liars: true}`'
)


def file_keys(config: RuntimeConfig, subject: str) -> dict[str, Any]:
    """Return the keys of a subject with which a robot was started, except `labels`."""
    settings = config.profile.settings
    return {
        key: settings.get(f'subjects.{subject}.{key}', default)
        for key, default in DEFAULT_KEYS.items()
    }


def keys_in_force(config: RuntimeConfig, policies: PoliciesInForce, subject: str) -> dict[str, Any]:
    """Return `file_keys` as the log has changed them."""
    overrides = tuned_keys(policies.untuned[subject], policies.tunings.get(subject))
    return file_keys(config, subject) | overrides


def needs_restart(key: str, wanted: Any, in_force: Mapping[str, Any]) -> bool:
    """Return whether running robots cannot change a key of a subject to another value."""
    if key == 'fusion':
        return not can_switch_fusion(in_force[key], wanted, Gossip(in_force['gossip']))
    return key not in TUNABLE_KEYS


def protected_subjects(config: RuntimeConfig) -> set[str]:
    """Return the subjects that must withstand liars, and so take no policy from the log."""
    agreed = config.of(AgreedSettings)
    if not (agreed.lies and agreed.faults) or config.of(TuningSettings).tune_despite_liars:
        return set()
    return {policy.name for policy in config.policies if policy.level is Level.AGREED}


def requested_operation(
    data: bytes,
    config: RuntimeConfig,
    policies: PoliciesInForce,
    model_change: Callable[[str, str, dict[str, Any]], ModelChange],
) -> TuningOperation:
    """
    Return the operation for a JSON object of keys by subject, or by `<robot>/<node>`.

    Keys that it omits stay as they are. A key whose value is null follows the robots' files again.

    :param model_change: takes a robot, its node and the keys; raises ValueError.
    :raises ValueError: the request is invalid.
    """
    try:
        subjects = msgspec.json.decode(data, type=dict[str, dict[str, _Requested]])
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise ValueError(f'give a JSON object with the keys of each subject: {error}') from None
    if not subjects:
        raise ValueError('give at least one subject')
    changes = []
    models = []
    for name, keys in sorted(subjects.items()):
        robot, separator, node = name.partition('/')
        is_subject = name in policies.untuned
        if not is_subject and not (separator and robot in config.robots):
            kind = 'robot' if separator else 'subject'
            raise ValueError(f'unknown {kind} {quoted(robot)}; a new one needs a restart')
        try:
            if is_subject:
                changes.append(_change(name, keys, config, policies))
            else:
                models.append(model_change(robot, node, keys))
        except (ValueError, msgspec.ValidationError) as error:
            place = f'subjects.{name}' if is_subject else f'{quoted(node)} on {robot}'
            raise ValueError(f'{place}: {error}') from None
    return TuningOperation(TuningAction.TUNE, tuple(changes), tuple(models))


def _change(
    subject: str, keys: dict[str, Any], config: RuntimeConfig, policies: PoliciesInForce
) -> SubjectChange:
    if subject in protected_subjects(config):
        raise ValueError(f'it {DESPITE_LIARS}')
    in_force = keys_in_force(config, policies, subject)
    for key, wanted in keys.items():
        if key not in in_force:
            raise ValueError(f'cannot tune {quoted(key)}, only {", ".join(TUNABLE_KEYS)}')
        if wanted in (None, in_force[key]):
            continue
        if needs_restart(key, wanted, in_force):
            raise ValueError(f'this change of {key} needs a restart')
        if key == 'confidence' and policies.untuned[subject].numbers:
            raise ValueError('confidence has no effect with `numbers`; `tolerance` needs a restart')
    robots = len(config.robots)
    tuning = _tuning(policies.tunings.get(subject, PolicyTuning()).keys | keys, robots)
    started = file_keys(config, subject)
    original = {key: started[key] for key in tuning.keys}
    if started['fusion'] == ANY:
        # It may count today's detectors, so an undo must leave it to the file.
        original.pop('quorum', None)
    return SubjectChange(subject, tuning, _tuning(original, robots))


def _tuning(keys: dict[str, Any], robots: int) -> PolicyTuning:
    if keys.get('quorum') is not None:
        keys = keys | {'quorum': str(keys['quorum'])}
    tuning = msgspec.convert(keys, PolicyTuning)
    if tuning.problem:
        raise ValueError(tuning.problem)
    needed = max(quorum_of(tuning.quorum or 'all', robots), tuning.support or 0)
    if needed > robots:
        raise ValueError(f'the policy needs {needed} robots, but the swarm has {robots}')
    return tuning


def quoted(text: str) -> str:
    """Return the start of a name from a request, for a message."""
    return repr(text[:QUOTED_CHARACTERS_MAX])
