"""Runtime inputs and outputs of key management."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.core.radio.keys.keyring import KeyHolder
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.features.admin.access.history.messages import (
    CHANGES_MAX,
    KeyringChange,
    KeyringStatus,
)

# The `key` with which `list_keys` reports more than the changes.
MEMBERS = 'members'
# The `key` with which it returns the robot's signature of a change instead.
ATTESTATION = 'attestation'
AFTER_DIGITS_MAX = 9

_LONG = Bounds(length_max=100_000)


@value
class KeyChangeRequest(FeatureInput):
    """Request to commit a signed change."""

    key: int
    change: KeyringChange
    timeout_ns: int


@value
class KeyChangeResponse(FeatureOutput):
    """Response to a KeyChangeRequest; DECIDED if the change is committed and holds here."""

    key: int
    status: Status
    reason: str = ''


@value
class KeyReportRequest(FeatureInput):
    """
    Request for a KeyReport.

    :param after: number of changes that the caller has.
    :param members: whether to report more than the changes.
    """

    key: int
    after: Annotated[int, Bounds(maximum=10**AFTER_DIGITS_MAX - 1)]
    members: bool


@value
class KeyReport:
    """
    The keys as one robot knows them.

    :param count: number of changes; `changes` has the next ones that the caller lacks.
    :param holders: the members with a valid key.
    :param robots: the status of each live robot, including this one.
    :param absent: the robots with a valid key that are not alive.
    :param problems: why this robot may lack changes.
    """

    robot: str
    count: int
    changes: Annotated[tuple[KeyringChange, ...], Bounds(length_max=CHANGES_MAX)]
    holders: Annotated[tuple[KeyHolder, ...], _LONG] = ()
    robots: Annotated[tuple[KeyringStatus, ...], _LONG] = ()
    absent: Annotated[tuple[str, ...], _LONG] = ()
    voters: Annotated[tuple[str, ...], _LONG] = ()
    problems: tuple[Annotated[str, _LONG], ...] = ()


@value
class KeyReportResponse(FeatureOutput):
    """Response to a KeyReportRequest."""

    key: int
    report: KeyReport


@value
class KeyAttestationRequest(FeatureInput):
    """Request for this robot's signature of its change `number`."""

    key: int
    number: Annotated[int, Bounds(maximum=10**AFTER_DIGITS_MAX - 1)]


@value
class KeyAttestationResponse(FeatureOutput):
    """Response to a KeyAttestationRequest; the signature is empty if there is no such change."""

    key: int
    signature: bytes


@value
class KeyChangeAnnounced(FeatureOutput):
    """Output of a station: a robot has broadcast that `head` is the digest of its last change."""

    robot: str
    head: bytes


def announcement_label(head: bytes) -> str:
    """Return the key in a station's diagnostics that lists the robots with this last change."""
    return f'key change {head.hex()}'


REPORTS: Codec[KeyReport] = Codec({1: KeyReport})
