"""
Downloads a SmolLM2 model by name and writes it as GGUF, the format of llama.cpp.

Usage: export_gguf.py MODEL FILE. It needs gguf, huggingface_hub, ml_dtypes and safetensors. The
converter of llama.cpp does the same for all architectures, but it needs PyTorch.
"""

from __future__ import annotations

import json
from pathlib import Path
import sys

import gguf
from huggingface_hub import hf_hub_download
import ml_dtypes  # noqa: F401 - registers bfloat16 with numpy
import numpy as np
from safetensors.numpy import load_file


def read_json(model: str, name: str) -> dict:
    return json.loads(Path(hf_hub_download(model, name)).read_bytes())


def add_tokenizer(writer: gguf.GGUFWriter, model: str, config: dict) -> None:
    tokenizer = read_json(model, 'tokenizer.json')
    vocabulary = tokenizer['model']['vocab']
    tokens = sorted(vocabulary, key=vocabulary.get)
    special = {token['content'] for token in tokenizer['added_tokens']}
    writer.add_tokenizer_model('gpt2')
    writer.add_tokenizer_pre('smollm')
    writer.add_token_list(tokens)
    writer.add_token_types(
        [gguf.TokenType.CONTROL if each in special else gguf.TokenType.NORMAL for each in tokens]
    )
    writer.add_token_merges(tokenizer['model']['merges'])
    writer.add_bos_token_id(config['bos_token_id'])
    writer.add_eos_token_id(config['eos_token_id'])
    writer.add_add_bos_token(False)
    writer.add_chat_template(read_json(model, 'tokenizer_config.json')['chat_template'])


def add_weights(writer: gguf.GGUFWriter, model: str, config: dict) -> None:
    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.LLAMA, config['num_hidden_layers'])
    rotated = {'q_proj': config['num_attention_heads'], 'k_proj': config['num_key_value_heads']}
    for name, weights in load_file(hf_hub_download(model, 'model.safetensors')).items():
        if heads := rotated.get(name.split('.')[-2]):
            # llama.cpp rotates adjacent pairs; transformers pairs the two halves of a head.
            halves = weights.reshape(heads, 2, -1, weights.shape[1])
            weights = halves.swapaxes(1, 2).reshape(weights.shape)
        writer.add_tensor(
            names.get_name(name, try_suffixes=['.weight']),
            weights.astype(np.float16 if weights.ndim == 2 else np.float32),
        )


def main(model: str, file: str) -> None:
    config = read_json(model, 'config.json')
    writer = gguf.GGUFWriter(file, 'llama')
    writer.add_file_type(gguf.LlamaFileType.MOSTLY_F16)
    writer.add_block_count(config['num_hidden_layers'])
    writer.add_context_length(config['max_position_embeddings'])
    writer.add_embedding_length(config['hidden_size'])
    writer.add_feed_forward_length(config['intermediate_size'])
    writer.add_head_count(config['num_attention_heads'])
    writer.add_head_count_kv(config['num_key_value_heads'])
    writer.add_rope_freq_base(config['rope_theta'])
    writer.add_layer_norm_rms_eps(config['rms_norm_eps'])
    add_tokenizer(writer, model, config)
    add_weights(writer, model, config)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


if __name__ == '__main__':
    main(*sys.argv[1:])
