"""The JSON writer's output passes a strict parser and contains no terminal control codes."""

from __future__ import annotations

import json
import math
import sys

import msgspec
import numpy as np
import pytest

from swarm_consensus.core.base.json_text import json_text, valid_json


@pytest.mark.slow
def test_every_character_round_trips_and_output_is_printable() -> None:
    text = ''.join(chr(code) for code in range(sys.maxunicode + 1) if not 0xD800 <= code < 0xE000)
    written = json_text({text[:300]: text})
    assert written.isprintable()
    assert msgspec.json.decode(written) == {text[:300]: text}


def test_printable_text_stays_readable_and_a_lone_surrogate_is_replaced() -> None:
    assert json_text('Öl 箱\xa0\udc80') == '"Öl 箱\\u00a0\ufffd"'


def test_non_finite_floats_become_null_and_strings_are_unchanged() -> None:
    words = ['NaN', 'a "NaN" \\', '-Infinity']
    value = [*words, math.nan, -math.inf, np.array([math.inf, 1.5]), np.float32('nan')]
    assert msgspec.json.decode(json_text(value)) == [*words, None, None, [None, 1.5], None]


def test_valid_json_replaces_only_invalid_values() -> None:
    stored = json.dumps({'Öl NaN': [math.inf, 1.0]}, ensure_ascii=False).encode()
    assert valid_json(stored) == '{"Öl NaN": [null, 1.0]}'.encode()


def test_indented_output_keeps_its_lines() -> None:
    assert json_text(['a\n'], indent=1) == '[\n "a\\n"\n]'


def test_an_unknown_type_is_refused() -> None:
    with pytest.raises(TypeError, match='set cannot be written as JSON'):
        json_text({'a': {1}})
