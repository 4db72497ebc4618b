"""Conversion of consensus_node's ROS parameters to runtime settings."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec

from swarm_consensus.core.decide.policy.gossip import gossip_problem, liars_problem
from swarm_consensus.core.decide.policy.policy import (
    Policy,
    evidence_age_limit_ns,
    expiry_problem,
    kind_problem,
    quorum_of,
    zone_problem,
)
from swarm_consensus.core.decide.policy.settings import SUBJECT_PREFIX, SubjectSettings
from swarm_consensus.core.decide.values.estimates import quantities_of
from swarm_consensus.core.decide.values.rule_names import is_entry_point, rule_problem
from swarm_consensus.core.decide.values.types import Gossip, Level
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Tuned
from swarm_consensus.core.loop.values.profile import Profile
from swarm_consensus.core.members.comparison.installed import INSTALLED
from swarm_consensus.core.radio.keys.member_parameters import MemberSettings, RoleSettings
from swarm_consensus.core.radio.wire.hashes import numbers_hash, zone_hash
from swarm_consensus.core.settings.consensus import ConsensusSettings, feature_groups
from swarm_consensus.core.settings.swarm_paths import expanded
from swarm_consensus.core.storage.folder import default_folder, robot_folder, simulation_folder
from swarm_consensus.core.storage.recovery import OnDamage

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.keys import Keys

LEVELS = {'fused': Level.FUSED, 'agreed': Level.AGREED, 'committed': Level.COMMITTED}


def robot_from(values: Mapping[str, Any]) -> tuple[RuntimeConfig, Keys | None]:
    """
    Return a robot's runtime settings, and its keys if the swarm uses keys.

    :param values: node parameters by name, including those of each subject.
    :raises ValueError: the settings conflict with each other or the keys; the message suggests a
        fix.
    :raises KeysError: the keys are unusable.
    """
    policies = tuple(_policy_of(name, values) for name in values['subjects'])
    keys = keys_from(values)
    config = config_from(values, policies, has_keys=keys is not None)
    if keys is not None:
        for feature in config.features.values():
            feature.check_keys(config, keys)
    return config, keys


def _policy_of(name: str, values: Mapping[str, Any]) -> Policy:
    given = SubjectSettings.from_values(values, f'{SUBJECT_PREFIX}{name}.')
    policy = policy_from(name, given, len(values['robots']))
    return replace(policy, is_expiry_written=name in values.get('written_expiries', ()))


def config_from(
    values: Mapping[str, Any], policies: tuple[Policy, ...], *, has_keys: bool = False
) -> RuntimeConfig:
    """
    Return the settings of the runtime for the parameters of the node.

    :raises ValueError: the settings conflict; the message suggests a fix.
    """
    groups = feature_groups().items()
    features = {name: each.for_robot(values, policies, has_keys) for name, each in groups}
    profile = _profile_from(values, policies)
    return RuntimeConfig.from_values(values, policies=policies, features=features, profile=profile)


def _profile_from(values: Mapping[str, Any], policies: tuple[Policy, ...]) -> Profile:
    settings = ConsensusSettings.compared_values(values)
    for group in feature_groups().values():
        settings |= group.compared_values(values)
    if not any(policy.level is Level.AGREED for policy in policies):
        # The other levels take a weight from the robot that has it.
        settings.pop('weights', None)
    installed = msgspec.convert(values.get(INSTALLED, {}), Profile)
    calibrations = tuple(values.get('model_calibrations', ()))
    return replace(installed, settings=settings, calibrations=calibrations)


def policy_from(name: str, given: SubjectSettings, robots: int) -> Policy:
    """
    Return the policy of a subject in a swarm of so many robots.

    :raises ValueError: a setting is invalid; the message names the subject and suggests a fix.
    """
    place = SUBJECT_PREFIX + name
    labels = given.labels
    if len(set(labels)) != len(labels):
        raise ValueError(f'{place}.labels has a duplicate label: {", ".join(labels)}')
    if len(labels) == 1:
        raise ValueError(f'{place}.labels has one label; there is nothing to decide')
    level = LEVELS.get(given.level)
    if level is None:
        raise ValueError(f"{place}.level is '{given.level}', must be one of {', '.join(LEVELS)}")
    try:
        quorum = quorum_of(given.quorum, robots, given.fusion)
    except ValueError as error:
        raise ValueError(f'{place}: {error}') from None
    if not 0 <= given.support <= robots:
        raise ValueError(
            f'{place}.support is {given.support}, must be from 0 to the {robots} robots of the '
            'swarm'
        )
    known = [each.value for each in Gossip]
    if given.gossip not in known:
        raise ValueError(f"{place}.gossip is '{given.gossip}', must be one of {', '.join(known)}")
    gossip = Gossip(given.gossip)
    if problem := gossip_problem(gossip, level, given.fusion):
        raise ValueError(f'{place}.gossip {problem}')
    _check_rule(f'{place}.fusion', given.fusion, level)
    if problem := liars_problem(gossip, given.liars, robots):
        raise ValueError(f'{place}.liars {problem}')
    if given.expires_after_ns and (problem := expiry_problem(level, given.revise)):
        raise ValueError(f'{place}.expires_after {problem}')
    try:
        numbers = quantities_of(given.numbers, given.tolerance, given.angles)
    except ValueError as error:
        raise ValueError(f'{place}.{error}') from None
    if problem := kind_problem(
        labels=labels, has_numbers=bool(numbers), level=level, fusion=given.fusion, gossip=gossip
    ):
        raise ValueError(f'{place}.{problem}')
    if problem := zone_problem(given.zone, level=level, fusion=given.fusion, gossip=gossip):
        raise ValueError(f'{place}.{problem}')
    age_max_ns = evidence_age_limit_ns(given.evidence_age_max_ns, given.expires_after_ns, gossip)
    return Policy(
        name=name,
        labels=labels,
        labels_hash=numbers_hash(given.numbers) if numbers else zone_hash(labels, given.zone),
        level=level,
        quorum=quorum,
        confidence=given.confidence,
        settle_ns=given.settle_ns,
        deadline_ns=given.deadline_ns,
        decide_at_deadline=given.on_deadline == 'decide',
        revise=given.revise == 'on_change',
        evidence_age_max_ns=age_max_ns,
        fusion=given.fusion,
        support=given.support,
        half_life_ns=given.half_life_ns,
        gossip=gossip,
        liars=given.liars or (robots - 1) // 4,
        expires_after_ns=given.expires_after_ns,
        keep_ns=given.keep_ns,
        correlation=given.correlation,
        numbers=numbers,
        zone=given.zone,
    )


def _check_rule(place: str, rule: str, level: Level) -> None:
    """Validate a rule for a level; load a user-defined rule now, not at the first vote."""
    if problem := rule_problem(rule, level):
        raise ValueError(f'{place} {problem}')
    if is_entry_point(rule):
        # Imported late, because few swarms have a rule of their own.
        from swarm_consensus.core.decide.fusion.entry_point import load_rule

        try:
            load_rule(rule)
        except ValueError as error:
            raise ValueError(f'{place} {error}') from None


def folder_from(values: Mapping[str, Any], *, is_simulated: bool = False) -> Path:
    """
    Return the directory of the robot's log.

    :param is_simulated: whether the node has `use_sim_time`. Simulated tasks, stops and decisions
        must not reach the real robot.
    :raises ValueError: the robot or swarm name is not a valid directory name.
    :raises StorageError: the user has no home directory.
    """
    swarm, robot, base = (str(values[key]) for key in ('swarm', 'robot', 'storage_folder'))
    folder = robot_folder(expanded(base), swarm, robot) if base else default_folder(swarm, robot)
    return simulation_folder(folder) if is_simulated else folder


def keys_from(values: Mapping[str, Any]) -> Keys | None:
    """
    Return the robot's keys, or None if the swarm has none.

    :raises KeysError: the keys are unusable; the message suggests a fix.
    """
    swarm, robot, folder = (str(values[key]) for key in ('swarm', 'robot', 'keys_folder'))
    if not folder:
        return None
    # Imported late, because robots without keys need no cryptography.
    from swarm_consensus.core.radio.keys.key_files import key_holder, load_keys

    robots = [str(name) for name in values['robots']]
    members = tuple(
        key_holder(name, MemberSettings.from_values(values, f'member.{name}.'))
        for name in values.get('members', ())
    )
    roles = {
        name: RoleSettings.from_values(values, f'role.{name}.').rights
        for name in values.get('roles', ())
    }
    return load_keys(expanded(folder), swarm, robot, robots, members=members, roles=roles)


def on_damage_from(values: Mapping[str, Any]) -> OnDamage:
    """
    Return the action to take if the log is damaged.

    :raises ValueError: the value is invalid.
    """
    return OnDamage(str(values['storage_on_damage']))


def live_settings_from(values: Mapping[str, Any]) -> Tuned:
    """Return the settings that may change while the node is active."""
    given = ConsensusSettings.from_values(values)
    return Tuned(given.weight, given.belief_resend_ns, given.status_period_ns)
