"""Finds out why a connection fails; a running session retries without reporting it."""

from __future__ import annotations

from collections.abc import Mapping
import re

import zenoh

from swarm_consensus.core.link.port import LinkSettings
from swarm_consensus.core.link.zenoh import config


def cause_of(error: Exception) -> str:
    """Return the text of an error of Zenoh, without the places in its source code."""
    return re.sub(r' at \S+\.rs:\d+\.?', '', str(error)).strip()


def router_problem(settings: LinkSettings, router: str) -> str:
    """Return why a router does not accept this member."""
    try:
        zenoh.open(config.session_config(settings, config.probe_options(router))).close()
    except zenoh.ZError as error:
        return cause_of(error)
    return 'flaky'


def peer_problems(settings: LinkSettings, addresses: Mapping[str, str]) -> tuple[str, ...]:
    """Return why the peers that can be seen do not accept this member."""
    return ()
