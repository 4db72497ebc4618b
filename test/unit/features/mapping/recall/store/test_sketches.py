"""Tests that a sketch has no false negatives, has few false positives, and expires."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path
from random import Random

import pytest
from swarm_testing.recall_driver import memory

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.mapping.recall.protocol.messages import (
    Query,
    Sketch,
    SketchAck,
    SketchNotification,
    SketchRenewal,
)
from swarm_consensus.features.mapping.recall.protocol.sketch import may_know
from swarm_consensus.features.mapping.recall.protocol.sketch_exchange import (
    LIFETIME,
    RENEWAL,
    SketchExchange,
)
from swarm_consensus.features.mapping.recall.settings import KindRules
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.mapping.recall.store.sketcher import (
    QUIET_NS,
    REBUILD_NS,
    STEP_COUNT,
    Sketcher,
)
from swarm_consensus.features.mapping.recall.store.stems import word_stems

WORDS = 'box boxes Tür tur skies sky running red_box object_17 17 café CAFE 箱子里 ___ of'.split()
SKETCH = Sketch(b'\1', 0, True)


def opened(**rules: KindRules) -> closing[MemoryStore]:
    return closing(MemoryStore(Path(':memory:'), rules, None, '', 1_000, ('b',)))


def knows(sketch: Sketch, query: Query) -> bool:
    return may_know(sketch, query, dict(word_stems(query.text)))


@pytest.mark.slow
def test_sketch_has_no_false_negatives_and_few_false_positives() -> None:
    random = Random(1)

    def word() -> str:
        return random.choice(WORDS)

    def place() -> tuple[float, float]:
        return float(random.randint(-9, 9)), random.uniform(-9, 9)

    fitting = empty = spared = 0
    for _ in range(40):
        with opened() as store:
            sketcher, sketch = Sketcher(store), None
            for seconds in range(0, 20, 4):
                store.add([memory(word(), word(), place(), seconds, word(), on=word())])
                sketch = dict(sketcher.changes(QUIET_NS + seconds * SECOND)).get(('b',), sketch)
                for query in (
                    *(Query(f'{word()} {word()}'), Query(f'"{word()}" {word()}')),
                    *(Query(kinds=(word(),)), Query(about=(word(), word()))),
                    *(Query(relation='on', targets=(word(),)), Query(targets=(word(),))),
                    Query(near=(*place(), random.choice((1.0, 4.0, 10.0, 1e300)))),
                    Query(from_ns=random.randrange(20) * SECOND),
                ):
                    if store.search(query, 'b', 0):
                        fitting += sketch is not None
                        assert sketch is None or knows(sketch, query), query
                    elif sketch is not None:
                        empty += 1
                        spared += not knows(sketch, query)
    assert fitting > 100 and spared > 0.9 * empty


def test_forgotten_memory_is_removed_from_sketch() -> None:
    with opened(note=KindRules(keep_ns=SECOND)) as store:
        sketcher = Sketcher(store)
        store.add([memory('oil'), memory('gate', kind='task')])
        ((_, before),) = sketcher.changes(SECOND)
        store.forget(REBUILD_NS)
        ((_, after),) = sketcher.changes(REBUILD_NS)
    assert knows(before, Query('oil')) and not knows(after, Query('oil'))
    assert knows(after, Query('gate'))


def steps(sketcher: Sketcher, now_ns: int) -> list[list[Sketch | None]]:
    """Return the sketches that each step publishes, until no step remains."""
    published = [sketcher.changes(now_ns)]
    while sketcher.is_behind:
        published.append(sketcher.changes(now_ns))
    return [[sketch for _, sketch in changes] for changes in published]


def test_sketch_is_rebuilt_in_steps_and_withdrawn_meanwhile() -> None:
    with opened(task=KindRules(keep_ns=SECOND)) as store:
        store.add([memory('oil', kind='task'), *[memory('gate')] * 2 * STEP_COUNT, memory('key')])
        sketcher = Sketcher(store)
        [], [], [before] = steps(sketcher, SECOND)
        store.forget(REBUILD_NS)
        [withdrawn], [], [after] = steps(sketcher, REBUILD_NS)
    assert withdrawn is None and knows(before, Query('oil'))
    assert knows(after, Query('key')) and not knows(after, Query('oil'))


def test_saturated_sketch_is_neither_completed_nor_sent() -> None:
    with opened() as store:
        texts = (' '.join(f'w{n}x{each}' for each in range(50)) for n in range(4 * STEP_COUNT))
        store.add(list(map(memory, texts)))
        # 1,000 texts of 400 characters would take 20 steps.
        published = steps(Sketcher(store), SECOND)
    assert 5 < len(published) < 10 and not any(published)


def test_expired_withdrawn_or_previous_boot_sketch_is_not_used() -> None:
    exchange = SketchExchange(1, lambda _: None)
    exchange.receive('b', 1, SketchNotification(1, SKETCH))
    exchange.pass_time(LIFETIME)
    assert exchange.held('b') is None
    exchange.receive('b', 1, SketchRenewal(1))
    assert exchange.held('b') == (SKETCH, 0)
    exchange.receive('b', 2, SketchRenewal(1))
    assert exchange.held('b') is None
    exchange.receive('b', 2, SketchNotification(3, None))
    exchange.receive('b', 2, SketchNotification(2, SKETCH))
    assert exchange.held('b') is None


def test_lost_sketch_is_resent() -> None:
    sent = []
    exchange = SketchExchange(1, lambda send: sent.append(type(send.message)))
    exchange.publish(['b'], SKETCH)
    for version in (1, 0, 1):
        exchange.send(['b'])
        exchange.receive('b', 1, SketchAck(version))
        exchange.pass_time(RENEWAL)
    assert sent == [SketchNotification, SketchRenewal, SketchNotification]
