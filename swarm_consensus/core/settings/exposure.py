"""The three states of a swarm.yaml: what other hosts can do with its swarm."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from enum import Enum
import os
import shlex

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import SWARM_OPEN
from swarm_consensus.core.settings.draft import Setting, SwarmDraft, plain_values, value_of
from swarm_consensus.core.settings.network_parameters import (
    KEYS_PARAMETERS,
    NETWORK_PARAMETERS,
    NetworkSettings,
)
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.swarm import Swarm

# The key directory beside swarm.yaml, unless the file names another.
KEYS_FOLDER = 'keys'
_HOW_TO_OPEN = 'add `open: true` under `network`'


class Exposure(Enum):
    """What a host without a key can do."""

    LOCAL = 'local'
    """Nothing: the file names no other host, and all sockets are on loopback."""
    CLOSED = 'closed'
    """See sizes and times: the swarm has keys, and each robot's graph stays on the robot."""
    OPEN = 'open'
    """Everything: the file says `network: {open: true}`."""


def exposure_of(network: NetworkSettings) -> Exposure:
    """Return the state of a file. It never depends on whether the keys are there."""
    if network.open:
        return Exposure.OPEN
    if names_other_hosts(network) or network.graph_interface:
        return Exposure.CLOSED
    return Exposure.LOCAL


def names_other_hosts(network: NetworkSettings) -> bool:
    """Return whether the robots look for each other beyond this machine."""
    named = network.static_peers or network.routers or network.zenoh_config
    return bool(named) or network.discovery not in ('localhost', 'off')


def exposure_findings(network: NetworkSettings) -> Iterator[Finding]:
    """Yield the finding by which each view says that a swarm is open."""
    if exposure_of(network) is Exposure.OPEN:
        yield SWARM_OPEN.finding(
            'the swarm is open to every host on the network, which can read and command the robots',
            'to close it, remove `open: true` from swarm.yaml and run `swarm keys swarm.yaml`',
        )


def with_closed_defaults(draft: SwarmDraft) -> SwarmDraft:
    """Return the draft with a private link and a key directory, if it is closed and names none."""
    given, keys = draft.sections['network'], draft.sections['keys']
    if not (cause := _closing_setting(draft)):
        return draft
    if 'link' not in given:
        given = {**given, 'link': Setting('private', cause.line, 'network.link', is_derived=True)}
    if not value_of(keys, KEYS_PARAMETERS, 'folder'):
        keys = {'folder': Setting(KEYS_FOLDER, cause.line, 'keys.folder', is_derived=True)}
    return replace(draft, sections={**draft.sections, 'network': given, 'keys': keys})


def check_exposure(draft: SwarmDraft) -> Iterator[Problem]:
    """Check that a file says `open: true` exactly if it is open."""
    given = draft.sections['network']
    network = NetworkSettings.from_values(plain_values(given))
    has_keys = value_of(draft.sections['keys'], KEYS_PARAMETERS, 'folder')
    if network.link == 'shared' and _closing_setting(draft):
        yield Problem(
            given['link'].line,
            'network.link is "shared", which lets every host read and command the robots; leave it '
            f'out for a private link, or {_HOW_TO_OPEN}',
        )
    if network.open and network.link != 'shared' and has_keys:
        yield Problem(
            given['open'].line,
            f'network.open has no effect: keys and `link: {network.link}` close the swarm; leave '
            'it out',
        )


def missing_keys(swarm: Swarm) -> Problem | None:
    """Return why no node may start, if the file is closed and `swarm keys` has not run for it."""
    folder = swarm.source.sections['keys'].get('folder')
    if not (folder and folder.is_derived and swarm.keys_folder) or os.path.isdir(swarm.keys_folder):
        return None
    return Problem(
        folder.line,
        f'this swarm reaches other hosts, so it needs keys, and there are none in '
        f'{swarm.keys_folder}. Make them once, for all robots, with `swarm keys '
        f'{shlex.quote(swarm.source.file)}`, or copy those that exist. To let every host read and '
        f'command the robots instead, {_HOW_TO_OPEN}',
    )


def _closing_setting(draft: SwarmDraft) -> Setting | None:
    """Return the first setting that makes a file closed; None if it is not known to be closed."""
    given = draft.sections['network']
    if value_of(given, NETWORK_PARAMETERS, 'open') or draft.unread & {
        'network.open',
        'network.link',
    }:
        return None
    for key, setting in given.items():
        if exposure_of(NetworkSettings.from_values({key: setting.value})) is Exposure.CLOSED:
            return setting
    return None
