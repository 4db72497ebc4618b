"""The records of the stream `audit`: each change that a station asks for, and its outcome."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass
import hashlib
import json
import math
import threading
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.admin.stations.node.gateway.permission import Need

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.keyring import Keyring

CHARACTERS_MAX = 128
ELEMENTS_MAX = 8
KEY_BYTES_SHOWN = 8
# Records that wait for the disk.
WAITING_MAX = 5000
_OMITTED = ('timeout', 'request_id')

# Takes a record, and a callback for why it was not written ('' if it was).
Write = Callable[[bytes, Callable[[str], None]], None]


@dataclass
class _Change:
    head: dict[str, Any]
    attempts: int = 0
    outcome: Any = None


class Audit:
    """
    Writes the records in the background, so that no change waits for the disk.

    :param warn: gets each record that is lost, for the log of the node; called in any thread.
    :ivar problem: why the last record was lost; '' if it was written.
    """

    def __init__(
        self, write: Write, keyring: Keyring | None, warn: Callable[[str], object]
    ) -> None:
        self._write = write
        self._keyring = keyring
        self._warn = warn
        self._lock = threading.Lock()
        self._waiting = 0
        self._unanswered: dict[Hashable, _Change] = {}
        self.written = 0
        self.lost = 0
        self.problem = ''

    def begin(
        self, call: int, station: str, what: str, needs: Sequence[Need], request: Any
    ) -> Callable[[Any], None]:
        """
        Record a request, unless it repeats one that is unanswered; call it in one thread.

        :returns: a function that records the response, unless a repetition had the same one.
        """
        key = station, what, _identity(request) or call
        change = self._unanswered.get(key)
        if change is None:
            # As text, because JSON tools round numbers of this size.
            head = {'station': station, 'request': what, 'call': f'{call:x}'}
            change = self._unanswered[key] = _Change(head)
            holder = None if self._keyring is None else self._keyring.holders.get(station)
            rights = [f'{right.name}:{scope}' if scope else right.name for right, scope in needs]
            details = {
                'role': '' if holder is None else holder.role,
                'key': '' if holder is None else holder.key[:KEY_BYTES_SHOWN].hex(),
                'rights': brief(rights),
                'arguments': brief(request),
            }
            self._add(head | details)
        change.attempts += 1

        def answered(response: Any) -> None:
            change.attempts -= 1
            if not change.attempts:
                del self._unanswered[key]
            if (outcome := _outcome(response)) != change.outcome:
                change.outcome = outcome
                self._add({**change.head, 'outcome': outcome})

        return answered

    def _add(self, fields: dict[str, Any]) -> None:
        record = json.dumps(fields, separators=(',', ':'))
        with self._lock:
            self._waiting += 1
            is_full = self._waiting > WAITING_MAX
        if is_full:
            self._done(record, 'the disk is too slow')
        else:
            self._write(record.encode(), lambda problem: self._done(record, problem))

    def _done(self, record: str, problem: str) -> None:
        with self._lock:
            self._waiting -= 1
            self.written += not problem
            self.lost += bool(problem)
            self.problem = problem
        if problem:
            self._warn(f'an audit record may be lost ({problem}): {record}')


def _identity(request: Any) -> bytes:
    """Return what the repetitions of a request share; b'' if it has no `request_id`."""
    if not getattr(request, 'request_id', ''):
        return b''
    # Each repetition has a shorter timeout. The serialized request has undefined padding.
    return hashlib.blake2b(repr(_values(request)).encode()).digest()


def _values(value: Any) -> Any:
    if hasattr(value, 'get_fields_and_field_types'):
        names = value.get_fields_and_field_types()
        return [_values(getattr(value, name)) for name in names if name != 'timeout']
    if isinstance(value, list):
        return [_values(each) for each in value]
    return hashlib.blake2b(value).digest() if hasattr(value, 'tobytes') else value


def _outcome(response: Any) -> Any:
    response = getattr(response, 'decision', response)
    fields = brief(response)
    if fields.get('status') in tuple(Status):
        fields['status'] = Status(fields['status']).name.lower()
    if isinstance(fields.get('result'), int):
        constants = (name for name in dir(type(response)) if name.isupper())
        names = (name.lower() for name in constants if getattr(response, name) == response.result)
        fields['result'] = next(names, response.result)
    return fields


def brief(value: Any) -> Any:
    """Return a message or field as short JSON data: no empty fields, and only the size of bytes."""
    if hasattr(value, 'get_fields_and_field_types'):
        names = (name for name in value.get_fields_and_field_types() if name not in _OMITTED)
        fields = {name: brief(getattr(value, name)) for name in names}
        return {name: each for name, each in fields.items() if each or each is False}
    if isinstance(value, str):
        return value if len(value) <= CHARACTERS_MAX else f'{value[:CHARACTERS_MAX]}...'
    if isinstance(value, float):
        return value if math.isfinite(value) else str(value)
    if isinstance(value, int):
        return value
    if isinstance(value, array) and value.typecode == 'B':
        return f'{len(value)} bytes' if value else ''
    first = value[:ELEMENTS_MAX]
    shown = [brief(each) for each in (first.tolist() if hasattr(first, 'tolist') else first)]
    return shown + [f'{len(value) - len(shown)} more'] * (len(value) > len(shown))
