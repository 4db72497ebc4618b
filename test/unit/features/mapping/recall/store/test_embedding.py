"""Tests of semantic search with a real language model, and of loading model files."""

from __future__ import annotations

from collections.abc import Iterator
import os
from pathlib import Path
import subprocess
import sys

import numpy as np
from onnx import TensorProto, helper, numpy_helper
import pytest
from swarm_testing.onnx_models import save_model, value

from swarm_consensus.features.mapping.recall.protocol.messages import Memory, Query
from swarm_consensus.features.mapping.recall.store.database import ClaimedScore, MemoryStore
from swarm_consensus.features.mapping.recall.store.embedding import Embedder, model_folder
from swarm_consensus.features.mapping.recall.store.errors import LanguageModelError

MODEL = 'Xenova/all-MiniLM-L6-v2'
TEXTS = (
    'red box next to the shelf',
    'the battery of robot_2 is low',
    'somebody spilled oil at the gate',
    'the door to the cold room is open',
)


@pytest.fixture(scope='module')
def folder() -> Path:
    try:
        return model_folder(MODEL)
    except LanguageModelError as error:
        pytest.skip(str(error))


@pytest.fixture
def store(folder: Path, tmp_path: Path) -> Iterator[MemoryStore]:
    store = MemoryStore(tmp_path / 'memories.db', {}, Embedder(folder), MODEL, 100)
    store.add([Memory(0, 'note', text, 0) for text in TEXTS])
    yield store
    store.close()


def best(store: MemoryStore, text: str) -> str:
    found = store.search(Query(text), '', 0)
    return TEXTS[found[0].number - 1] if found else ''


@pytest.mark.download
def test_overstated_similarity_score_is_detected(store: MemoryStore) -> None:
    score = store.search(Query('a greasy spill'), '', 0)[0].score
    claims = [
        ClaimedScore('honest', TEXTS[2], score, False),
        ClaimedScore('liar', TEXTS[1], score, False),
    ]
    assert store.overstated('a greasy spill', claims) == ('liar',)


@pytest.mark.download
def test_semantic_search_matches_synonyms(store: MemoryStore) -> None:
    questions = (
        *('crimson crate', 'who has to charge'),
        *('where is it slippery', 'what lets warm air in'),
    )
    assert [best(store, question) for question in questions] == list(TEXTS)
    assert best(store, 'quantum chromodynamics') == ''


@pytest.mark.download
def test_memories_are_reindexed_after_model_change(folder: Path, tmp_path: Path) -> None:
    path = tmp_path / 'memories.db'
    store = MemoryStore(path, {}, None, '', 100)
    store.add([Memory(0, 'note', text, 0) for text in TEXTS])
    store.close()
    store = MemoryStore(path, {}, Embedder(folder), MODEL, 100)
    assert best(store, 'crimson crate') == TEXTS[0]
    store.close()


def test_directory_without_model_is_rejected_with_required_files(tmp_path: Path) -> None:
    with pytest.raises(LanguageModelError, match=r'needs tokenizer\.json and one of model\.onnx'):
        Embedder(tmp_path)
    (tmp_path / 'tokenizer.json').write_text('{}')
    (tmp_path / 'model.onnx').write_text('no model')
    with pytest.raises(LanguageModelError, match='is not a sentence transformer'):
        Embedder(tmp_path)


def test_sentence_vector_is_the_mean_of_its_words_without_the_padding(tmp_path: Path) -> None:
    tokenizers = pytest.importorskip('tokenizers')
    words = tokenizers.models.WordLevel({'[PAD]': 0, 'red': 1, 'box': 2}, unk_token='[PAD]')
    tokenizer = tokenizers.Tokenizer(words)
    tokenizer.pre_tokenizer = tokenizers.pre_tokenizers.Whitespace()
    tokenizer.save(str(tmp_path / 'tokenizer.json'))
    word_vectors = np.array([[9, 9], [3, 0], [0, 4]], np.float32)
    save_model(
        tmp_path / 'model.onnx',
        nodes=[helper.make_node('Gather', ['words', 'input_ids'], ['vectors'])],
        inputs=[value('input_ids', ['texts', 'tokens'], TensorProto.INT64)],
        outputs=[value('vectors', ['texts', 'tokens', 2])],
        weights=[numpy_helper.from_array(word_vectors, 'words')],
    )
    vectors = Embedder(tmp_path).embed(['red box', 'box'])
    assert vectors == pytest.approx(np.array([[0.6, 0.8], [0.0, 1.0]]))


def test_downloaded_model_is_found_offline(tmp_path: Path) -> None:
    pytest.importorskip('huggingface_hub')
    commit = 'a' * 40
    cached = tmp_path / 'models--team--words'
    snapshot = cached / 'snapshots' / commit
    snapshot.mkdir(parents=True)
    (cached / 'refs').mkdir()
    (cached / 'refs' / 'main').write_text(commit)
    # The library reads these variables when it is imported.
    environment = os.environ | {'HF_HUB_CACHE': str(tmp_path), 'HF_HUB_OFFLINE': '1'}
    program = f'from {Embedder.__module__} import model_folder; print(model_folder("team/words"))'
    output = subprocess.check_output([sys.executable, '-c', program], env=environment, text=True)
    assert output.strip() == str(snapshot)
