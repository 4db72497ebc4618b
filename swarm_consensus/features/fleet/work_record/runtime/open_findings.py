"""
The findings that the notes in the log have reported and not cleared; every robot derives them.

A snapshot has only the newest notes, so the leader also keeps this table in a key.
"""

from __future__ import annotations

import msgspec

from swarm_consensus.core.health.finding import without_measured_values
from swarm_consensus.features.fleet.work_record.entries import FindingEntry

# The oldest finding makes room; if it is still present, its robot notes it again.
FINDINGS_MAX = 100
TEXT_CHARACTERS_MAX = 240
# Fewer characters are compared, since a longer number moves the place at which a text is cut.
_COMPARED_CHARACTERS = 160

# The robot, or '' for the swarm; the code; and the text without its measured values.
FindingKey = tuple[str, str, str]


def key_of(entry: FindingEntry) -> FindingKey:
    """Return what the notes about one finding share; it corresponds to `Finding.identity`."""
    text = without_measured_values(entry.text) if entry.robot else ''
    return entry.robot, entry.code, text[:_COMPARED_CHARACTERS]


class _Checkpoint(msgspec.Struct):
    index: int
    findings: list[FindingEntry]


class OpenFindings:
    """
    The table.

    :ivar entries: the note of the appearance of each finding, oldest first.
    :ivar index: log index of the last note about a finding.
    :ivar stored_index: `index` of the table in the key.
    """

    def __init__(self) -> None:
        self.entries: dict[FindingKey, FindingEntry] = {}
        self.index = 0
        self.stored_index = 0

    def apply(self, entry: FindingEntry, index: int) -> None:
        """Apply a note of the log."""
        self.index = index
        if entry.cleared:
            self.entries.pop(key_of(entry), None)
            return
        self.entries[key_of(entry)] = entry
        if len(self.entries) > FINDINGS_MAX:
            del self.entries[next(iter(self.entries))]

    def checkpoint(self) -> bytes:
        """Return the value of the key."""
        return msgspec.json.encode(_Checkpoint(self.index, list(self.entries.values())))

    def restore(self, value: bytes) -> None:
        """
        Take over the value of the key, if it is newer.

        :raises msgspec.DecodeError: the value is invalid.
        """
        stored = msgspec.json.decode(value, type=_Checkpoint)
        self.stored_index = stored.index
        if stored.index > self.index:
            self.index = stored.index
            self.entries = {key_of(entry): entry for entry in stored.findings}
