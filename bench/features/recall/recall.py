"""
Accuracy and latency of recall on five robots, compared with one central index.

DATA names a file with `picture#number`, a tab and a caption on each line, like `Flickr8k.token.txt`
from Hodosh, Young and Hockenmaier, "Framing image description as a ranking task" (2013). Each image
gets a random position, and each robot stores the captions of one strip of the area. Held-out
captions are the queries. Vectors are cached in build/. Without DATA, only latency is measured, on
synthetic texts.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from hashlib import blake2b
import itertools
import os
from pathlib import Path
from random import Random
import signal
import sys
import tempfile
import time
from typing import Any

import numpy as np

from bench.features.recall.recall_robots import RememberingRobots, remembering_swarm
from bench.rows import percentile, row
from bench.swarm_processes import Robots, loopback
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import Frame
from swarm_consensus.features.mapping.recall.protocol.messages import (
    Memory,
    MemoryNotification,
    Message,
    Query,
    RecallQuestion,
)
from swarm_consensus.features.mapping.recall.protocol.steps import Question
from swarm_consensus.features.mapping.recall.store.database import BATCH, MemoryStore
from swarm_consensus.features.mapping.recall.store.embedding import Embedder, model_folder
from swarm_consensus.features.mapping.recall.store.worker import FILE
from swarm_consensus.simulation.observer import Observer

MODEL = 'Xenova/all-MiniLM-L6-v2'
CACHE = Path('build/recall')
NAMES = tuple(f'robot_{n + 1}' for n in range(5))
QUESTIONS = 200
# Side of each robot's square area, and radius of queries by position.
STRIP_M, NEAR_M = 20.0, 5.0
# Memories per robot and number of timed queries for the latency measurement.
MEMORIES, TIMED = 100_000, 100
GOAL_RECALL, GOAL_BYTES, GOAL_MS = 0.98, 0.5, 300.0
WORDS = 'red blue box shelf door gate pallet oil floor robot aisle dock crate barrel open'.split()
READY_S = 300.0
# A query that no sketch matches by chance.
NOTHING = {'kinds': ['none'], 'about': 'nothing', 'text': '"qqq xxx"'}
# Timestamp and query number that serialize to a realistic size.
TIME_NS, NUMBER = 1_800_000_000 * 10**9, 2**62


class CachedEmbedder:
    """Embedding model with a file cache for the vectors of the given texts."""

    def __init__(self, texts: Sequence[str]) -> None:
        self._embedder = Embedder(model_folder(MODEL))
        self.size = self._embedder.size
        # Sort by length, because texts of equal length need no padding.
        texts = sorted(set(texts), key=lambda text: (len(text), text))
        name = blake2b('\n'.join([MODEL, *texts]).encode(), digest_size=8).hexdigest()
        file = CACHE / f'{name}.npy'
        if not file.exists():
            print(f'  embedding {len(texts):,} texts, once', file=sys.stderr, flush=True)
            batches = [texts[begin : begin + BATCH] for begin in range(0, len(texts), BATCH)]
            vectors = np.concatenate([self._embedder.embed(each) for each in batches])
            CACHE.mkdir(parents=True, exist_ok=True)
            np.save(CACHE / 'new.npy', vectors.astype(np.float16))
            (CACHE / 'new.npy').replace(file)
        self._known = dict(zip(texts, np.load(file).astype(np.float32), strict=True))

    def embed(self, texts: Sequence[str]) -> Any:
        """Return a vector for each text."""
        for text in texts:
            if text not in self._known:
                self._known[text] = self._embedder.embed([text])[0]
        return np.stack([self._known[text] for text in texts])


class Traffic(Observer):
    """Counts the bytes of all recall messages, including sketches."""

    def __init__(self) -> None:
        self.bytes = 0

    def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
        """Count the recall bytes that a robot sends."""
        for frame in frames:
            for item in MESSAGES.inspect_batch(frame.batch):
                if isinstance(item.message, Message):
                    self.bytes += len(MESSAGES.encode(item.message, item.to))


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    data, random = os.environ.get('DATA'), Random(1)
    if data:
        pictures = _captions(Path(data))
    else:
        pictures = [[' '.join(random.choices(WORDS, k=8)) for _ in range(5)] for _ in range(400)]
    random.shuffle(pictures)
    shares: dict[str, list[Memory]] = {name: [] for name in NAMES}
    queries: list[Query] = []
    for captions in pictures:
        place = random.random() * STRIP_M * len(NAMES), random.random() * STRIP_M
        if len(queries) < QUESTIONS and len(captions) > 1:
            queries.append(Query(captions.pop(), near=(*place, NEAR_M)))
        share = shares[NAMES[int(place[0] // STRIP_M)]]
        share += [Memory(0, 'note', text, TIME_NS, place) for text in captions]
    if len(queries) < QUESTIONS:
        raise SystemExit(f'{data}: needs {QUESTIONS} pictures with several captions')
    embedder = CachedEmbedder([each.text for share in shares.values() for each in share])
    with tempfile.TemporaryDirectory(prefix='swarm_bench_') as folder:
        known = _known(Path(folder), embedder, shares, queries) if data else []
    return [*known, *_soon(embedder, shares, [each.text for each in queries])]


def _captions(file: Path) -> list[list[str]]:
    """Return the captions of each image, without duplicates."""
    picture_of = {}
    for line in file.read_text(encoding='utf-8').splitlines():
        picture, _, text = line.rpartition('\t')
        picture_of[text.strip()] = picture.partition('#')[0] or text
    pictures: dict[str, list[str]] = {}
    for text, picture in picture_of.items():
        pictures.setdefault(picture, []).append(text)
    return list(pictures.values())


def _store(path: Path, embedder: Any, memories: Sequence[Memory]) -> MemoryStore:
    peers = tuple(name for name in NAMES if name != path.name)
    store = MemoryStore(path, {}, embedder, MODEL, MEMORIES, peers)
    store.add(memories)
    return store


def _best(store: MemoryStore, query: Query) -> list[Memory]:
    numbers = [each.number for each in store.search(query, '', 0)]
    return [replace(each, number=0) for each in store.read(numbers, '', 0).values() if each]


def _known(
    folder: Path, embedder: Any, shares: dict[str, list[Memory]], near: Sequence[Query]
) -> list[dict[str, Any]]:
    """Return the team's recall relative to a central index, and its traffic cost."""
    anywhere = [replace(each, near=()) for each in near]
    stores = {name: _store(folder / name, embedder, share) for name, share in shares.items()}
    rest = [each for name in NAMES[:-1] for each in shares[name]]
    found = []
    with closing(_store(folder / 'all', embedder, rest)) as index:
        of_the_rest = [_best(index, each) for each in anywhere]
        index.add(shares[NAMES[-1]])
        for name, queries in (('text and place', near), ('text', anywhere)):
            traffic = Traffic()
            robots = RememberingRobots(remembering_swarm(len(NAMES), traffic), stores)
            for robot in NAMES:
                robots.remember(robot)
            robots.swarm.run(1.0)
            answers = [robots.ask(NAMES[0], Question(each)) for each in queries]
            best = [_best(index, each) for each in queries]
            in_full = sum(_bytes_in_full(stores, each) for each in queries)
            told = [each for answer in answers for each in answer.findings.memories]
            least = sum(_bytes_of(each.memory) for each in told if each.robot != NAMES[0])
            asked = float(np.mean([len(each.coverage.answered) - 1 for each in answers]))
            found += [
                row(f'{name}: recall@10 of the team, of one index of {len(index):,} texts',
                    _recall(answers, best), '', 'higher', GOAL_RECALL),
                row(f'{name}: bytes with sketches, of those of all robots answering in full',
                    traffic.bytes / in_full, '', 'lower', GOAL_BYTES, least / in_full),
                row(f'{name}: other robots that are asked', asked, f'of {len(NAMES) - 1}'),
            ]  # fmt: skip
    with closing(robots):
        robots.swarm.crash(NAMES[-1])
        answers = [robots.ask(NAMES[0], Question(each)) for each in anywhere]
    said = sum(each.coverage.silent == NAMES[-1:] for each in answers)
    return [
        *found,
        row('one robot gone: recall@10, of one index of the rest', _recall(answers, of_the_rest),
            '', 'higher', GOAL_RECALL),
        row('one robot gone: recall@10, of one index of all', _recall(answers, best), '', 'higher'),
        row('one robot gone: answers that name it', said / len(answers), '', 'higher', 1.0),
    ]  # fmt: skip


def _recall(answers: Sequence[Any], best: Sequence[list[Memory]]) -> float:
    right = sum(
        len({each.memory.text for each in answer.findings.memories} & {m.text for m in wanted})
        for answer, wanted in zip(answers, best, strict=True)
    )
    return right / sum(map(len, best))


def _bytes_in_full(stores: dict[str, MemoryStore], query: Query) -> int:
    """Return the bytes of a query if each robot returns its best memories, without scores."""
    return len(MESSAGES.encode(RecallQuestion(NUMBER, query))) + sum(
        _bytes_of(memory) for name in NAMES[1:] for memory in _best(stores[name], query)
    )


def _bytes_of(memory: Memory) -> int:
    return len(MESSAGES.encode(MemoryNotification(NUMBER, 0, memory), NAMES[:1]))


def _soon(
    embedder: Any, shares: dict[str, list[Memory]], texts: Sequence[str]
) -> list[dict[str, Any]]:
    """Return the query latency on robot processes, each filled with repeats of its texts."""
    with loopback(robots=len(NAMES)) as folder:
        for name, share in shares.items():
            place = folder / 'state' / 'swarm_consensus' / 'bench' / name
            place.mkdir(parents=True)
            many = list(itertools.islice(itertools.cycle(share), MEMORIES))
            _store(place / FILE, embedder, many).close()
        settings = {'memory': 'true', 'memory_model': MODEL}
        with Robots(len(NAMES), settings) as robots:
            whole, without = asyncio.run(_timed(texts, robots.pids[-1]))
    name = f'answer of {len(NAMES)} robots with {MEMORIES:,} memories each'
    return [
        row(f'{name}, p50', percentile(whole, 50), 'ms'),
        row(f'{name}, p95', percentile(whole, 95), 'ms', 'lower', GOAL_MS),
        row('the same from the moment that one is killed, p95', percentile(without, 95), 'ms',
            'lower', GOAL_MS),
        row('the same, longest', max(without), 'ms'),
    ]  # fmt: skip


async def _timed(texts: Sequence[str], last_pid: int) -> tuple[list[float], list[float]]:
    """Return the latency of each query in ms, with all robots and without the last one."""
    from swarm_consensus.client.swarm_client import SwarmClient

    async with SwarmClient.connect(NAMES[0], timeout=READY_S) as swarm:

        async def timed(text: str, robots: tuple[str, ...]) -> float:
            began = time.perf_counter()
            answer = await swarm.memory.recall(text, timeout=5.0)
            if answer.answered != robots or answer.by_words or not answer.memories:
                raise RuntimeError(f'not the answer of {robots}: {answer}')
            return (time.perf_counter() - began) * 1e3

        async with asyncio.timeout(READY_S):
            # Once robots are skipped, they have loaded their memories and built their sketches.
            while (await swarm.memory.recall(**NOTHING, timeout=30.0)).skipped != NAMES[1:]:
                await asyncio.sleep(0.5)
        whole = [await timed(text, NAMES) for text in texts[:TIMED]]
        os.kill(last_pid, signal.SIGKILL)
        return whole, [await timed(text, NAMES[:-1]) for text in texts[-TIMED:]]
