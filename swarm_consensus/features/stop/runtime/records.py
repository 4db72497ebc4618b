"""Persists a robot's active stops in one record."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.runtime.message_kinds import record_codec
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.features.stop.manifest import MANIFEST
from swarm_consensus.features.stop.protocol.messages import STOPS_MAX, Stop

STOPS_KEY = 'stops'


@value
class KeptStops:
    """All stops active on this robot."""

    stops: Annotated[tuple[Stop, ...], Bounds(length_max=STOPS_MAX)]


_STOPS: Codec[KeptStops] = record_codec(MANIFEST)


def stops_record(stops: tuple[Stop, ...]) -> Record:
    """Return the record that persists the stops."""
    return Record(STOPS_KEY, _STOPS.encode(KeptStops(stops)) if stops else None)


def kept_stops(records: Iterable[Record]) -> tuple[Stop, ...]:
    """
    Return the stops that were active when the robot shut down.

    :raises MalformedError: if the record is malformed.
    """
    for record in records:
        if record.key == STOPS_KEY and record.data is not None:
            return _STOPS.decode(record.data).stops
    return ()
