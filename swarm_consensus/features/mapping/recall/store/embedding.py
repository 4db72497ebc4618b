"""
Sentence embeddings: sentences with similar meanings get similar vectors.

A model is a sentence transformer exported to ONNX, as commonly found on model hubs (Reimers and
Gurevych, "Sentence-BERT", 2019): a directory with `tokenizer.json` and an ONNX file.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import numpy as np
import onnxruntime

from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.core.ros.processes.progress import PROGRESS
from swarm_consensus.features.mapping.recall.store.errors import LanguageModelError

Vectors = np.ndarray[tuple[int, int], np.dtype[np.float32]]

# Model paths in common ONNX exports, smallest first.
MODEL_FILES = ('model.onnx', 'onnx/model_quantized.onnx', 'onnx/model.onnx')
TOKENIZER_FILE = 'tokenizer.json'
# Further tokens add little information at the same cost.
TOKENS_MAX = 128


def model_folder(name: str) -> Path:
    """
    Return the directory of a model, downloading the model if necessary.

    :param name: a directory, or the name of a model on the Hugging Face hub.
    :raises LanguageModelError: the name is neither a directory nor a downloadable model.
    """
    folder = Path(name).expanduser()
    if folder.is_dir():
        return folder
    if folder.is_absolute() or name.count('/') != 1:
        raise LanguageModelError(f'{name}: there is no such directory')
    try:
        from huggingface_hub import snapshot_download
    except ImportError:
        hint = _tokenizers_hint()
        raise LanguageModelError(f'{name}: there is no such directory; {hint}') from None
    wanted = [TOKENIZER_FILE, MODEL_FILES[0], MODEL_FILES[1]]
    try:
        return Path(snapshot_download(name, allow_patterns=wanted))
    except Exception as error:  # noqa: BLE001 -- of whatever library it downloads with
        reason = str(error).strip().partition('\n')[0]
        raise LanguageModelError(
            f'{name}: there is no such directory, and the model cannot be downloaded: {reason}'
        ) from None


def _tokenizers_hint() -> str:
    return f'the language model needs tokenizers 1: {install_command("tokenizers~=1.0")}'


class Embedder:
    """
    A sentence embedding model.

    :param folder: directory of the model files.
    :raises LanguageModelError: the files are missing or are not a sentence transformer.
    """

    # Both libraries may hold the GIL while they load.
    @PROGRESS.slow_work()
    def __init__(self, folder: Path) -> None:
        try:
            from tokenizers import Padding, Tokenizer, Truncation
        except ImportError:
            raise LanguageModelError(_tokenizers_hint()) from None
        path = next((folder / name for name in MODEL_FILES if (folder / name).is_file()), None)
        if path is None or not (folder / TOKENIZER_FILE).is_file():
            raise LanguageModelError(
                f'{folder}: needs {TOKENIZER_FILE} and one of {", ".join(MODEL_FILES)}'
            )
        options = onnxruntime.SessionOptions()
        # Embedding is not urgent and shares the CPU with the sensor models.
        options.intra_op_num_threads = 1
        try:
            tokenizer = Tokenizer.from_file(folder / TOKENIZER_FILE)
            tokenizer.truncation = Truncation(max_length=TOKENS_MAX)
            tokenizer.padding = Padding()
            self._tokenizer = tokenizer.compile()
            self._session = onnxruntime.InferenceSession(
                str(path), options, providers=['CPUExecutionProvider']
            )
            self._inputs = {each.name for each in self._session.get_inputs()}
            self.size = self.embed(['test']).shape[1]
        except Exception as error:  # noqa: BLE001 -- both libraries raise what they like
            reason = str(error).strip().partition('\n')[0]
            raise LanguageModelError(f'{path}: is not a sentence transformer: {reason}') from None

    def embed(self, texts: Sequence[str]) -> Vectors:
        """Return a unit vector for each text."""
        encoded = self._tokenizer.encode_batch(list(texts))
        mask = np.array([each.attention_mask for each in encoded], np.int64)
        given = {
            'input_ids': np.array([each.ids for each in encoded], np.int64),
            'attention_mask': mask,
            'token_type_ids': np.zeros_like(mask),
        }
        output = self._session.run(None, {name: given[name] for name in self._inputs})[0]
        if output.ndim == 3:
            # The output is per token, so average it to get the sentence vector.
            weights = mask[:, :, None].astype(np.float32)
            output = (output * weights).sum(axis=1) / weights.sum(axis=1)
        lengths = np.maximum(np.linalg.norm(output, axis=1, keepdims=True), 1e-9)
        vectors: Vectors = (output / lengths).astype(np.float32)
        return vectors
