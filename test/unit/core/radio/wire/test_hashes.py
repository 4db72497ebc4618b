"""Tests that the hashes match the vectors in docs/wire.md."""

from __future__ import annotations

from pathlib import Path
import re

import pytest

from swarm_consensus.core.radio.wire.hashes import labels_hash, swarm_hash


def test_hashes_match_documented_vectors(repository: Path) -> None:
    text = (repository / 'docs' / 'wire.md').read_text()
    rows = re.findall(r'^\| `(swarm|labels)` \| `(.*)` \| `0x([0-9a-f]{16})` \|$', text, re.M)
    assert len(rows) >= 7
    for what, argument, expected in rows:
        value = eval(argument, {'__builtins__': {}})  # noqa: S307 -- our own document
        result = swarm_hash(value) if what == 'swarm' else labels_hash(value)
        assert result == int(expected, 16), (what, argument)


def test_labels_hash_depends_on_order_and_label_boundaries() -> None:
    lists = [[], [''], ['', ''], ['ab'], ['a', 'b'], ['b', 'a'], ['a', 'b', '']]
    assert len({labels_hash(labels) for labels in lists}) == len(lists)


def test_hashes_fit_int64_and_labels_hash_is_nonzero() -> None:
    for number in range(2000):
        assert 0 <= swarm_hash(str(number)) < 2**63
        assert 0 < labels_hash([str(number)]) < 2**63


def test_hashing_non_utf8_name_raises_value_error() -> None:
    with pytest.raises(ValueError):
        swarm_hash('\ud800')
