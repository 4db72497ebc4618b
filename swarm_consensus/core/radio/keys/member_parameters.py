"""The entries of the sections `members` and `roles` of swarm.yaml."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.parameter import Option, SettingsGroup


class MemberSettings(SettingsGroup):
    """A robot or station that made its own key."""

    key: Annotated[str, Option(required=True)] = ''
    """Its public key, as `swarm keys FILE --own NAME` prints it."""
    role: Annotated[str, Option(compared=True)] = 'robot'
    """`robot`, or the role of a station: `operator`, `observer` or a name from `roles`."""


class RoleSettings(SettingsGroup):
    """A role of stations."""

    rights: tuple[str, ...] = ()
    """What the role may do, such as `add_task` or `propose:mode`. Every role may stop the fleet."""
