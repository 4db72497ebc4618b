"""A value that a feature keeps on its robot's own disk, outside the log."""

from __future__ import annotations

from typing import Generic, TypeVar

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.manifest import Manifest
from swarm_consensus.core.radio.runtime.message_kinds import record_codec
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.storage.errors import StorageFull

ValueT = TypeVar('ValueT')


class OwnRecord(Generic[ValueT]):
    """
    One record of a manifest.

    :ivar value: the stored value; None if there is no record.
    :raises MalformedError: the stored record is invalid.
    """

    def __init__(self, core: Core, manifest: Manifest, key: str) -> None:
        self._storage = core.storage
        self._key = key
        self._codec: Codec[ValueT] = record_codec(manifest)
        data = next((record.data for record in core.boot.records if record.key == key), None)
        self.value = None if data is None else self._codec.decode(data)

    def store(self, value: ValueT | None) -> bool:
        """Make a value durable, unless it is already; return False if the disk is full."""
        if value != self.value:
            data = None if value is None else self._codec.encode(value)
            try:
                self._storage.write_records((Record(self._key, data),))
            except StorageFull:
                return False
            self.value = value
        return True
