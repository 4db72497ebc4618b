"""
Stored form of a robot's agreement messages: small rows, each with a key.

A robot that forgets its messages may contradict them after a reboot and appear Byzantine. A record
is therefore durable before its content is sent, and a robot that lost its records stays silent in
all instances it may have taken part in.
"""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.base.values import value

# Key of the marker for a storage that lost all other records; see `Recovered.records_lost`. It
# survives reboots until it is removed, ideally in the same batch that writes its replacement. It
# may also be set for a robot that restarts with an empty disk.
RECORDS_LOST_KEY = 'records_lost'
# Key of the generation of a recovered or restored swarm (core/storage/generation.py).
GENERATION_KEY = 'generation'
# Key of the number of the boot that began this storage's log, as decimal digits.
FIRST_BOOT_KEY = 'first_boot'
# Key of the peers that are known to have another log (core/log/runtime/differing_logs.py).
DIFFERING_LOGS_KEY = 'differing_logs'
# The old generation may have used later indexes as fencing tokens. The new one starts this far
# above them, like `etcdutl snapshot restore --bump-revision`.
INDEX_GAP = 10**9


@value
class Record:
    """
    One row to write or to remove.

    :param key: any text encodable as UTF-8; replaces the record with the same key.
    :param data: data to store; None removes the record with this key, if it exists.
    """

    key: str
    data: bytes | None


def has_generation(records: Iterable[Record]) -> bool:
    """Return whether the records are those of a recovered or restored swarm."""
    return any(each.key == GENERATION_KEY for each in records)


def generation_start(index: int) -> int:
    """Return a number above the log indexes of earlier generations, and at most `index`."""
    return index - index % INDEX_GAP
