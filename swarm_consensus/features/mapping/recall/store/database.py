"""A robot's memory store: SQLite on disk and a search index in RAM."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace
from itertools import zip_longest
import json
from pathlib import Path
import sqlite3
from typing import TYPE_CHECKING, Any

import numpy as np

from swarm_consensus.core.storage.budget import NoRoomError, RobotDisk
from swarm_consensus.features.mapping.recall.protocol.effects import ClaimedScore
from swarm_consensus.features.mapping.recall.protocol.messages import (
    SCORE,
    Found,
    Memory,
    Query,
    Relation,
)
from swarm_consensus.features.mapping.recall.protocol.words import (
    indexed_text,
    required_words,
    word_shares,
)
from swarm_consensus.features.mapping.recall.settings import BYTES_MAX, KindRules
from swarm_consensus.features.mapping.recall.store.columns import Array
from swarm_consensus.features.mapping.recall.store.errors import (
    MemoryStoreDamaged,
    MemoryStoreError,
)
from swarm_consensus.features.mapping.recall.store.index import WORDS_WEIGHT, Index
from swarm_consensus.features.mapping.recall.store.journal import MemoryJournal
from swarm_consensus.features.mapping.recall.store.limits import MemoryLimits
from swarm_consensus.features.mapping.recall.store.migrations import migrate
from swarm_consensus.features.mapping.recall.store.room import MemoryRoom
from swarm_consensus.features.mapping.recall.store.sharing import AUTOMATIC_KINDS
from swarm_consensus.features.mapping.recall.store.stems import stems_of, word_stems
from swarm_consensus.features.mapping.recall.store.terms import TermMerger

if TYPE_CHECKING:
    from swarm_consensus.features.mapping.recall.store.embedding import Embedder

# Tolerance for a claimed score above the local one, since exports of a model differ.
SCORE_SLACK = 0.2
# Posting cache size. Looking up common words takes nearly as long as comparing all vectors.
POSTINGS_MAX = 256
# Batch size of the language model.
BATCH = 16
# Memories deleted at a time; queries wait meanwhile.
FORGET_MAX = 2_000
_DAMAGED = (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB)
_COLUMNS = 'number, kind, text, time_ns, x, y, about, event, confidence, gone, relations'
_TABLES = 'memories LEFT JOIN details USING (number)'
# Whether a memory is a note, and the space that it may need. A page may be half empty, the event
# has an index, and the terms are stored as text and in an index, twice while that is merged.
_USAGE = f"""
SELECT requested NOTNULL OR kind NOT IN {AUTOMATIC_KINDS},
    256 + 8 * ifnull(length(CAST(terms.text AS BLOB)), 0) + 2 * (
        length(CAST(kind || memories.text || about || event || event AS BLOB))
        + ifnull(length(relations) + length(picture), 0) + ifnull(length(vector), 0))
FROM {_TABLES} LEFT JOIN terms ON terms.rowid = number WHERE number BETWEEN ? AND ? ORDER BY number
"""  # noqa: S608


class MemoryStore:
    """
    Persistent store of memories; for use in one thread.

    :param path: path of the file, which is created if it is missing.
    :param rules: sharing and retention rules by kind.
    :param embedder: the language model; None searches by words only.
    :param model: name of the language model. If it changes, all memories are embedded again.
    :param count_max: maximum number of notes, and of automatic memories.
    :param peers: the other robots.
    :param bytes_max: maximum size of the file, of which each of the two groups gets half.
    :param disk: gives the memories their budget.
    :ivar forgotten: number of memories deleted since the store was opened.
    :ivar notes_evicted: how many of those were notes beyond the limits.
    :raises MemoryStoreError: the file cannot be used.
    """

    def __init__(
        self,
        path: Path,
        rules: Mapping[str, KindRules],
        embedder: Embedder | None,
        model: str,
        count_max: int,
        peers: tuple[str, ...] = (),
        bytes_max: int = BYTES_MAX,
        disk: RobotDisk | None = None,
    ) -> None:
        self._path = path
        self.rules = rules
        self.peers = peers
        self.by_words = embedder is None
        self.forgotten = 0
        self.notes_evicted = 0
        self._asked: tuple[str, Array] | None = None
        # LRU cache by word: the last memory covered, and the memories that contain the word.
        self._postings: dict[str, tuple[int, Array]] = {}
        self._embedder = embedder
        self._limits = MemoryLimits(count_max, bytes_max // 2)
        self._automatic_limits = self._limits
        # Only a new note evicts notes, so that its author can be told.
        self._has_new_notes = False
        self._merger = TermMerger()
        self._journal = MemoryJournal(path)
        # The memories and vectors of the open transaction, which are durable in the journal.
        self._journaled: list[tuple[Memory, Array | None]] = []
        with self._typed_errors():
            self._connection = sqlite3.connect(path, isolation_level=None)
            try:
                self._begin(model, disk or RobotDisk())
            except BaseException:
                self._connection.close()
                raise

    def _begin(self, model: str, disk: RobotDisk) -> None:
        migrate(self._connection, self._path)
        self._room = MemoryRoom(self._connection, self._path, disk)
        self._fit_budget()
        self._recover()
        if self._embedder is not None and self._model() != model:
            with self._transaction():
                self._connection.execute('UPDATE memories SET vector = NULL')
                self._connection.execute('DELETE FROM model')
                self._connection.execute('INSERT INTO model VALUES (?)', (model,))
        self._index = Index(0 if self._embedder is None else self._embedder.size)
        self._complete()
        rows = self._connection.execute(
            f'SELECT {_COLUMNS}, vector FROM {_TABLES} ORDER BY number'  # noqa: S608
        )
        while found := rows.fetchmany(4096):
            vectors = None
            if self._embedder is not None:
                data = b''.join([row[-1] for row in found])
                vectors = np.frombuffer(data, np.float16).reshape(len(found), -1)
            memories = [_memory(row) for row in found]
            self._index.add(memories, vectors, self._usage(memories))

    def _fit_budget(self) -> None:
        if (bytes_max := self._room.fit()) is not None:
            limits = self._limits
            self._automatic_limits = MemoryLimits(
                limits.count_max, min(limits.bytes_max, bytes_max)
            )

    def _usage(self, memories: Sequence[Memory]) -> list[Sequence[int]]:
        """Return what `Index.add` needs to know of consecutive memories."""
        span = (memories[0].number, memories[-1].number) if memories else (0, 0)
        return self._connection.execute(_USAGE, span).fetchall()

    @property
    def damage(self) -> str:
        """The damage to the journal that was found when the store was opened, or ''."""
        return self._journal.damage

    def _recover(self) -> None:
        """Store the memories that a crash left in the journal."""
        with self._transaction():
            (last,) = self._connection.execute('SELECT max(seq) FROM sqlite_sequence').fetchone()
            for row in self._journal.left_over():
                if row[0] > (last or 0):
                    self._insert(_memory(row, row[-1]), None, row[0])
        self._journal.remove()

    def _model(self) -> str:
        found = self._connection.execute('SELECT name FROM model').fetchone()
        return '' if found is None else str(found[0])

    def _complete(self) -> None:
        """Compute the missing embeddings."""
        after = 0
        while self._embedder is not None:
            rows = self._connection.execute(
                'SELECT number, text FROM memories WHERE number > ? AND vector IS NULL '
                'ORDER BY number LIMIT ?',
                (after, BATCH),
            ).fetchall()
            if not rows:
                return
            after = rows[-1][0]
            vectors = self._embedder.embed([text for _, text in rows]).astype(np.float16)
            with self._transaction():
                self._connection.executemany(
                    'UPDATE memories SET vector = ? WHERE number = ?',
                    [(each.tobytes(), row[0]) for each, row in zip(vectors, rows, strict=True)],
                )

    def __len__(self) -> int:
        return len(self._index)

    @property
    def last_number(self) -> int:
        """Return the highest memory number, or 0 if the store is empty."""
        return int(self._index.numbers[-1]) if len(self) else 0

    def close(self) -> None:
        """
        Close the files.

        :raises MemoryStoreError: the disk is full or failed; no memory is lost.
        """
        with self._typed_errors(), closing(self._connection), closing(self._journal):
            if self._journaled:
                with self._transaction():
                    pass
            self._journal.remove()

    # -- writing -----------------------------------------------------------------------------------

    def add(
        self, memories: Sequence[Memory], journal: bool = False, requested: Iterable[int] = ()
    ) -> list[int]:
        """
        Store memories durably.

        :param memories: memories to store; their numbers are ignored, and duplicate events are
            skipped.
        :param journal: write fewer pages, by keeping the memories in the journal while they fit.
        :param requested: positions of the memories that are notes, whatever their kind.
        :returns: the number of each memory.
        :raises MemoryStoreError: the disk is full or failed; nothing is stored.
        """
        vectors = self._vectors([each.text for each in memories])
        numbers, new = [], []
        with self._typed_errors(), self._writing():
            for place, each in enumerate(memories):
                with self._room.growing():
                    number, is_new = self._insert(each, None if vectors is None else vectors[place])
                numbers.append(number)
                if is_new:
                    new.append(place)
            added = [replace(memories[place], number=numbers[place]) for place in new]
            vectors = None if vectors is None else vectors[new]
            marked = [
                (numbers[place],)
                for place in set(requested).intersection(new)
                if memories[place].kind in AUTOMATIC_KINDS
            ]
            if marked:
                self._connection.executemany(
                    'UPDATE memories SET requested = 1 WHERE number = ?', marked
                )
                # The journal does not hold the mark.
                journal = False
            usage = self._usage(added)
            if journal and added and self._journal.append(self._rows_from(added[0].number)):
                self._journaled += zip_longest(added, () if vectors is None else vectors)
            elif added or not self._journaled:
                self._commit()
        self._index.add(added, vectors, usage)
        self._has_new_notes |= any(is_note for is_note, _ in usage)
        return numbers

    def _rows_from(self, number: int) -> list[Sequence[Any]]:
        return self._connection.execute(
            f'SELECT {_COLUMNS}, picture FROM {_TABLES} WHERE number >= ? ORDER BY number',  # noqa: S608
            (number,),
        ).fetchall()

    def _vectors(self, texts: Sequence[str]) -> Array | None:
        if self._embedder is None or not texts:
            return None
        parts = [
            self._embedder.embed(texts[begin : begin + BATCH])
            for begin in range(0, len(texts), BATCH)
        ]
        # Round to the on-disk precision, so that scores do not change after a restart.
        return np.concatenate(parts).astype(np.float16)

    def _insert(
        self, memory: Memory, vector: Array | None, number: int | None = None
    ) -> tuple[int, bool]:
        """Write a memory, by default with the next number; return that, and whether it is new."""
        if memory.event:
            # SQLite uses the partial index only with the second condition.
            row = self._connection.execute(
                "SELECT number FROM memories WHERE event = ? AND event != ''", (memory.event,)
            ).fetchone()
            if row is not None:
                return int(row[0]), False
        x, y = memory.place or (None, None)
        number = self._connection.execute(
            'INSERT INTO memories (number, kind, text, time_ns, x, y, about, event, vector) '
            'VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)',
            (
                number,
                *(memory.kind, memory.text, memory.time_ns, x, y, memory.about, memory.event),
                None if vector is None else vector.tobytes(),
            ),
        ).lastrowid
        assert number is not None
        self._connection.execute(
            'INSERT INTO terms (rowid, text) VALUES (?, ?)', (number, indexed_text(memory.text))
        )
        if memory.confidence < 1.0 or memory.gone or memory.relations or memory.picture:
            relations = json.dumps([(each.name, each.target) for each in memory.relations])
            self._connection.execute(
                'INSERT INTO details VALUES (?, ?, ?, ?, ?)',
                (number, memory.confidence, memory.gone, relations, memory.picture),
            )
        return number, True

    def forget(self, now_ns: int) -> int:
        """
        Delete memories beyond their age or the limits; with FORGET_MAX or more, others may remain.

        :returns: how many were deleted.
        :raises MemoryStoreError: the disk is full or failed.
        """
        with self._typed_errors():
            self._fit_budget()
        count = self._delete(self._index.expired(self.rules, now_ns))
        return count if count == FORGET_MAX else count + self.trim()

    def trim(self) -> int:
        """Delete memories beyond the limits, and return how many; 0 means that these hold."""
        if self._has_new_notes:
            if evicted := self._delete(self._index.excess(self._limits, notes=True)):
                self.notes_evicted += evicted
                return evicted
            self._has_new_notes = False
        return self._delete(self._index.excess(self._automatic_limits, notes=False))

    def _delete(self, numbers: list[int]) -> int:
        gone = sorted(numbers[:FORGET_MAX])
        if not gone:
            return 0
        with self._typed_errors(), self._transaction():
            for table in ('terms', 'memories', 'details'):
                query = f'DELETE FROM {table} WHERE rowid = ?'  # noqa: S608
                self._connection.executemany(query, zip(gone))
            self._merger.step(self._connection, self._index.size_of(gone))
        self._index.forget(gone)
        self._postings.clear()
        self.forgotten += len(gone)
        return len(gone)

    # -- searching ---------------------------------------------------------------------------------

    def search(self, query: Query, asker: str, now_ns: int) -> tuple[Found, ...]:
        """
        Return the best matches for a query.

        :param asker: the requesting robot; '' means this robot, which has full access.
        :raises MemoryStoreError: the disk failed.
        """
        with self._typed_errors():
            words = self._with_words(query.text)
        told = {asker}
        if query.audience is not None:
            told |= set(query.audience or self.peers).intersection(self.peers)
        allowed = self._allowed(told, now_ns)
        return self._index.search(query, allowed, self._meaning(query.text), words)

    def _meaning(self, text: str) -> Array | None:
        """Return the embedding of a query, cached for its later steps and checks."""
        if not text or self._embedder is None:
            return None
        if self._asked is None or self._asked[0] != text:
            self._asked = text, self._embedder.embed([text])[0]
        return self._asked[1]

    def _allowed(self, robots: set[str], now_ns: int) -> Array:
        return self._index.may_know(robots - {''}, self.rules, now_ns)

    def _with_words(self, text: str) -> list[tuple[Array, float, bool]]:
        """Return the words of a text in the form that `Index.search` expects."""
        required = required_words(text)
        return [
            (self._with_word(word), share, word in required)
            for word, share in word_shares(text).items()
        ]

    def _with_word(self, word: str) -> Array:
        """Return the numbers of the memories that contain a word."""
        until, known = self._postings.pop(word, (0, np.empty(0, np.int64)))
        # Fetch one string, because a common word would return tens of thousands of rows.
        (new,) = self._connection.execute(
            'SELECT group_concat(rowid) FROM terms(?) WHERE rowid > ?', (f'"{word}"', until)
        ).fetchone()
        numbers = np.append(known, np.fromstring(new, np.int64, sep=',')) if new else known
        self._postings[word] = self.last_number, numbers
        if len(self._postings) > POSTINGS_MAX:
            del self._postings[next(iter(self._postings))]
        return numbers

    def overstated(self, text: str, claims: Sequence[ClaimedScore]) -> tuple[str, ...]:
        """Return the robots whose claimed score clearly exceeds the score of their text."""
        texts = [each.text for each in claims]
        similar, vectors = self._meaning(text), self._vectors(texts)
        # Without a model, a similarity score cannot be verified.
        meanings = np.ones(len(texts)) if similar is None or vectors is None else vectors @ similar
        shares, words = word_shares(text), word_stems(text)
        robots = set()
        for claim, stems, meaning in zip(claims, stems_of(texts), meanings, strict=True):
            score = sum(shares[word] for word, parts in words if stems.issuperset(parts))
            if not claim.by_words:
                score = WORDS_WEIGHT * score + meaning
            if claim.score > (score + SCORE_SLACK) * SCORE:
                robots.add(claim.robot)
        return tuple(sorted(robots))

    def shared(self, robot: str, after: int, count_max: int, now_ns: int) -> list[Memory]:
        """
        Return the first memories with numbers above `after` that may be shared with a robot.

        :raises MemoryStoreError: the disk failed.
        """
        if after >= self.last_number:
            return []
        numbers = self._index.numbers
        allowed = numbers[(numbers > after) & self._allowed({robot}, now_ns)][:count_max].tolist()
        with self._typed_errors():
            rows = self._connection.execute(
                f'SELECT {_COLUMNS} FROM {_TABLES} WHERE number IN '  # noqa: S608
                f'({",".join(map(str, allowed))}) ORDER BY number'
            )
            return [_memory(row) for row in rows]

    def read(
        self, numbers: Collection[int], asker: str, now_ns: int, pictures: bool = False
    ) -> dict[int, Memory | None]:
        """
        Return memories by number; None for those that are deleted or not shared with the caller.

        :raises MemoryStoreError: the disk failed.
        """
        found: dict[int, Memory | None] = dict.fromkeys(numbers)
        with self._typed_errors():
            for number in self._index.among(numbers, self._allowed({asker}, now_ns)):
                row = self._connection.execute(
                    f'SELECT {_COLUMNS}, picture FROM {_TABLES} WHERE number = ?',  # noqa: S608
                    (number,),
                ).fetchone()
                if row is not None:
                    found[number] = _memory(row, row[-1] if pictures else None)
        return found

    # -- the file ---------------------------------------------------------------------------------

    @contextmanager
    def _transaction(self) -> Iterator[None]:
        with self._writing():
            yield
            self._commit()

    @contextmanager
    def _writing(self) -> Iterator[None]:
        """Run a block in the open transaction; a failure undoes only the block."""
        try:
            if not self._connection.in_transaction:
                self._open_transaction()
            yield
        except BaseException:
            if self._connection.in_transaction:
                self._connection.execute('ROLLBACK')
            if self._journaled:
                self._open_transaction()
            raise

    def _open_transaction(self) -> None:
        self._connection.execute('BEGIN IMMEDIATE')
        try:
            for memory, vector in self._journaled:
                self._insert(memory, vector, memory.number)
        except BaseException:
            self._connection.rollback()
            raise

    def _commit(self) -> None:
        self._connection.execute('COMMIT')
        self._journaled.clear()
        self._journal.restart()

    @contextmanager
    def _typed_errors(self) -> Iterator[None]:
        try:
            yield
        except sqlite3.Error as error:
            damaged = getattr(error, 'sqlite_errorcode', 0) & 0xFF in _DAMAGED
            kind = MemoryStoreDamaged if damaged else MemoryStoreError
            raise kind(f'{self._path}: {error}') from None
        except NoRoomError as error:
            raise MemoryStoreError(str(error)) from None
        except OSError as error:
            raise MemoryStoreError(f'the journal of {self._path}: {error.strerror}') from None


def _memory(row: Sequence[Any], picture: bytes | None = None) -> Memory:
    number, kind, text, time_ns, x, y, about, event, confidence, gone, relations = row[:11]
    try:
        edges = tuple(Relation(*each) for each in json.loads(relations)) if relations else ()
    except (ValueError, TypeError):
        raise MemoryStoreDamaged(f'the relations of memory {number} cannot be read') from None
    return Memory(
        *(number, kind, text, time_ns, () if x is None else (x, y), about, event),
        *(1.0 if confidence is None else confidence, edges, bool(gone), picture or b''),
    )
