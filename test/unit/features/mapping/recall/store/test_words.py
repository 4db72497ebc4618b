"""Tests of keyword recall for short words and all scripts."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from random import Random

import pytest
from swarm_testing.recall_driver import RecallDriver, memory, texts

from swarm_consensus.features.mapping.recall.protocol.effects import ClaimedScore
from swarm_consensus.features.mapping.recall.protocol.messages import SCORE, Query
from swarm_consensus.features.mapping.recall.protocol.sketch import may_know
from swarm_consensus.features.mapping.recall.protocol.words import WORDS_MAX, word_shares
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.mapping.recall.store.sketcher import Sketcher
from swarm_consensus.features.mapping.recall.store.stems import word_stems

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


def opened() -> closing[MemoryStore]:
    return closing(MemoryStore(Path(':memory:'), {}, None, '', 1_000, ('b',)))


def scores(store: MemoryStore, text: str) -> dict[str, int]:
    found = store.search(Query(text, count=100), '', 0)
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
    assert scores(store, question) == scores(store, 'shelf the robot key open gate') != {}


def test_a_long_question_costs_a_limited_number_of_lookups() -> None:
    text = ''.join(map(chr, range(0x4E00, 0x4E00 + 500)))
    assert len(word_shares(f'{text} "{" ".join(text[:400])}"')) == WORDS_MAX


@pytest.mark.slow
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
                assert may_know(sketch, query, dict(word_stems(query.text))), ascii(text)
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
