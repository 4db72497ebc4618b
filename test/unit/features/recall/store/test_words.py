"""Tests of keyword recall for short words and all scripts, including release 0.2 files."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
import json
import os
from pathlib import Path
from random import Random
import subprocess
import sys
from typing import Any

import pytest
from swarm_testing.recall_driver import RecallDriver, memory, texts
from swarm_testing.released import SECOND_RELEASE, sources_of

from swarm_consensus.features.recall.protocol.effects import ClaimedScore
from swarm_consensus.features.recall.protocol.messages import SCORE, Query
from swarm_consensus.features.recall.protocol.sketch import may_know
from swarm_consensus.features.recall.protocol.words import (
    LEGACY,
    UNICODE,
    Analyzer,
    UnicodeAnalyzer,
)
from swarm_consensus.features.recall.store.database import MemoryStore
from swarm_consensus.features.recall.store.sketcher import Sketcher
from swarm_consensus.features.recall.store.stems import word_stems

# Each note, with the questions that must rank it strictly first.
ASKED = {
    'shelf B4 is empty': ('shelf B4', 'b4', '\uff22\uff14'),
    'shelf A4 is full': ('A4', 'shelf a4'),
    'C7 is blocked': ('shelf C7',),
    'gate A is open': ('gate A',),
    'gate B is open': ('gate b',),
    'the TV is on': ('TV', 'where are the TVs'),
    'IT has the key': ('IT', 'it'),
    'Öl auf der Straße': ('Öl', 'O\u0308L', 'ol', 'STRASSE'),
    'İstanbul kap\u0131s\u0131 aç\u0131k': ('İstanbul', 'istanbul', 'KAPISI'),
    'Acme™ fork\u00adlift': ('acme', 'forklift'),
    'ο δρόμος είναι κλειστός': ('ΔΡΟΜΟΣ',),
    'жёлтый ящик': ('ЖЕЛТЫЙ',),
    'फर्श पर तेल है': ('तेल', 'फर्श पर तेल है'),
    'ताला टूटा है': ('ताला',),
    'زَيْت على الأرض': ('زيت',),
    'שֶׁמֶן על הרצפה': ('שמן',),
    '仓库里有一个红色的箱子': ('红色的箱子', '箱', '"红色"'),
    '蓝色的门在D2旁边': ('门在哪里', 'D2'),
    '地上有油': ('油呢',),
    '床にバッテリーがあります': ('バッテリー', 'ﾊﾞｯﾃﾘｰ'),
    '창고에 상자가 있다': ('상자', '상자는 어디'),
    'มีน้ำมันบนพื้น': ('น้ำมัน',),
    'ประตูเปิดอยู่': ('ประตู',),
}
QUESTIONS = [(question, note) for note, questions in ASKED.items() for question in questions]


def opened(path: Path = Path(':memory:'), count_max: int = 1_000) -> closing[MemoryStore]:
    return closing(MemoryStore(path, {}, None, '', count_max, ('b',)))


def scores(store: MemoryStore, text: str, analyzer: Analyzer = UNICODE) -> dict[str, int]:
    found = store.search(Query(text, count=100), '', 0, analyzer)
    memories = store.read([each.number for each in found], '', 0)
    return {memories[each.number].text: each.score for each in found}


def best(store: MemoryStore, text: str) -> list[str]:
    found = scores(store, text)
    return [note for note, score in found.items() if score == max(found.values())]


@pytest.fixture(scope='module')
def store() -> Iterator[MemoryStore]:
    with opened() as store:
        store.add([memory(note) for note in ASKED])
        yield store


@pytest.mark.parametrize(('question', 'note'), QUESTIONS)
def test_keyword_query_ranks_matching_note_first(
    store: MemoryStore, question: str, note: str
) -> None:
    assert best(store, question) == [note]


@pytest.mark.parametrize('question', ['Is a cat on it', 'तिल', '"色红"', '"红色的门"', '?!'])
def test_stop_words_and_similar_words_find_nothing(store: MemoryStore, question: str) -> None:
    assert scores(store, question) == {}


def test_english_function_words_do_not_change_scores(store: MemoryStore) -> None:
    question = "Is it a shelf, or is the robot's key in an open gate I'll be at?"
    assert scores(store, question) == scores(store, question, LEGACY) != {}


def test_a_long_question_costs_a_limited_number_of_lookups() -> None:
    text = ''.join(map(chr, range(0x4E00, 0x4E00 + 500)))
    assert len(UNICODE.shares(f'{text} "{" ".join(text[:400])}"')) == UnicodeAnalyzer.WORDS_MAX


@pytest.mark.slow
@pytest.mark.every_third_run
def test_index_sketch_and_score_check_agree_on_any_text() -> None:
    random = Random(1)
    common = ''.join(ASKED) + '"_*\0\'' * 5

    def character() -> str:
        code = random.randrange(random.choice((0x3400, 0xD800, 0x110000)))
        return random.choice(common) if code % 2 or 0xD800 <= code < 0xE000 else chr(code)

    for _ in range(200):
        text = 'x' + ''.join(character() for _ in range(random.randrange(12)))
        with opened() as store:
            store.add([memory(text)])
            ((_, sketch),) = Sketcher(store).changes(0)
            question = text.replace('"', ' ')
            for query in (Query(question), Query(f'"{question}"')):
                (found,) = store.search(query, '', 0)
                assert found.score == SCORE, ascii(text)
                assert may_know(sketch, query, dict(word_stems(query.text)), UNICODE), ascii(text)
                assert not store.overstated(
                    query.text, [ClaimedScore('b', text, found.score, True)]
                )


@pytest.mark.slow
def test_team_keyword_recall_queries_matching_peers_and_accepts_scores() -> None:
    with closing(RecallDriver()) as team:
        team.remember('r1', *map(memory, ASKED))
        team.remember('r3', memory('nothing happened'))
        for question, note in QUESTIONS:
            answer = team.recall('r2', Query(question, count=1))
            assert texts(answer) == [note]
            assert (answer.coverage.answered, answer.coverage.skipped) == (('r1', 'r2'), ('r3',))


# -- release 0.2 ----------------------------------------------------------------------------------

WITH_RELEASE = """
import json, sys
from pathlib import Path
from swarm_consensus.memory.stems import word_stems
from swarm_consensus.memory.store import MemoryStore
from swarm_consensus.protocols.recall import Memory, Query

path, notes, count_max, questions = json.load(sys.stdin)
store = MemoryStore(Path(path), {}, None, '', count_max)
store.add([Memory(0, 'note', note, 0) for note in notes])
store.forget(0)
answers = []
for question in questions:
    found = store.search(Query(question, count=100), '', 0)
    memories = store.read([each.number for each in found], '', 0)
    scores = {memories[each.number].text: each.score for each in found}
    answers.append((scores, word_stems(question)))
store.close()
json.dump(answers, sys.stdout)
"""


@pytest.fixture
def release(repository: Path, tmp_path: Path) -> Any:
    """Return a function that has release 0.2 add notes, forget the oldest, and answer questions."""
    environment = {**os.environ, **sources_of(SECOND_RELEASE, repository, tmp_path / 'old')}

    def run(notes: list[str], count_max: int, questions: list[str]) -> Any:
        given = json.dumps([str(tmp_path / 'memories.db'), notes, count_max, questions])
        command = [sys.executable, '-c', WITH_RELEASE]
        return json.loads(subprocess.check_output(command, input=given, env=environment, text=True))

    return run


@pytest.mark.slow
def test_old_memories_are_indexed_again_and_survive_a_downgrade(release, tmp_path: Path) -> None:
    path = tmp_path / 'memories.db'
    assert [found for found, _ in release(list(ASKED), 100, ['TV', '红色'])] == [{}, {}]
    with opened(path) as store:
        assert [best(store, question) for question, _ in QUESTIONS] == [[n] for _, n in QUESTIONS]
        store.add([memory('new PC in the office')])
    ((found, _),) = release(['楼梯很滑'], len(ASKED) + 1, ['office'])
    assert list(found) == ['new PC in the office']
    with opened(path, count_max=2) as store:
        assert (best(store, '楼梯'), best(store, 'PC')) == (['楼梯很滑'], ['new PC in the office'])
        assert scores(store, 'B4') == {}
        store.forget(0)
        assert scores(store, 'TV') == {}


@pytest.mark.slow
def test_an_interrupted_migration_is_repeated(release, tmp_path: Path, monkeypatch) -> None:
    release(list(ASKED), 100, [])
    indexed = UnicodeAnalyzer.indexed

    def interrupted(analyzer: UnicodeAnalyzer, text: str) -> str:
        if text == '地上有油':
            raise KeyboardInterrupt
        return indexed(analyzer, text)

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(UnicodeAnalyzer, 'indexed', interrupted)
        opened(tmp_path / 'memories.db')
    with opened(tmp_path / 'memories.db') as store:
        assert (best(store, 'TV'), best(store, '油')) == (['the TV is on'], ['地上有油'])


@pytest.mark.slow
def test_legacy_scores_and_sketches_are_those_that_release_0_2_expects(release, store) -> None:
    questions = [*ASKED, *(question for question, _ in QUESTIONS), '"TV" shelf', 'empty TV']
    ((_, sketch),) = Sketcher(store).changes(0)
    for text, (found, stems) in zip(questions, release(list(ASKED), 100, questions), strict=True):
        assert scores(store, text, LEGACY) == found
        assert not found or may_know(sketch, Query(text), dict(stems), LEGACY)
        claims = [ClaimedScore('b', note, score, True) for note, score in found.items()]
        assert not store.overstated(text, claims, LEGACY)
