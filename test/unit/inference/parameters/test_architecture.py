"""Tests of the canonical layout and hash of an architecture, and of invalid input."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st
import numpy as np
import pytest

from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.inference.parameters.architecture import (
    PARAMETERS_MAX,
    Architecture,
    Tensor,
    digest,
    from_bytes,
    to_bytes,
)

TENSORS = (Tensor('w', (2, 3)), Tensor('b', (3,), 'float16'), Tensor('s', (), 'float64'))
ARCHITECTURE = Architecture(TENSORS)
ARRAYS = {'w': np.arange(6).reshape(2, 3), 'b': np.array([7, 8, 9]), 's': np.array(10.5)}


def test_tensors_are_flattened_in_row_major_order():
    vector = ARCHITECTURE.flatten(ARRAYS)
    assert vector.tolist() == [0, 1, 2, 3, 4, 5, 7, 8, 9, 10.5]
    # The memory layout does not matter.
    assert np.array_equal(
        ARCHITECTURE.flatten(ARRAYS | {'w': np.asfortranarray(ARRAYS['w'])}), vector
    )
    again = ARCHITECTURE.split(vector)
    assert {name: (array.shape, array.dtype.name) for name, array in again.items()} == {
        'w': ((2, 3), 'float32'),
        'b': ((3,), 'float16'),
        's': ((), 'float64'),
    }
    assert all(np.array_equal(again[name], ARRAYS[name]) for name in ARRAYS)


def test_float16_overflow_is_clamped():
    vector = ARCHITECTURE.flatten(ARRAYS | {'b': np.array([1e6, -1e6, 0])})
    assert ARCHITECTURE.split(vector)['b'].tolist() == [65504, -65504, 0]


def test_omitted_tensors_default_to_base_values():
    base = ARCHITECTURE.flatten(ARRAYS)
    other = ARCHITECTURE.flatten({'b': np.zeros(3)}, base)
    assert other.tolist() == [0, 1, 2, 3, 4, 5, 0, 0, 0, 10.5]


@pytest.mark.parametrize(
    ('arrays', 'message'),
    [
        ({'w': ARRAYS['w'], 'b': ARRAYS['b']}, "no array for tensor 's'"),
        (ARRAYS | {'v': ARRAYS['b']}, "no tensor 'v'; it has 'w', 'b', 's'"),
        (ARRAYS | {'w': np.zeros(6)}, r'has shape \[6\], and the model has \[2, 3\]'),
        (ARRAYS | {'b': np.array(['x', 'y', 'z'])}, "tensor 'b' has unsupported type <U1"),
        (ARRAYS | {'b': np.array([1, np.nan, 2])}, 'not finite'),
        (ARRAYS | {'s': np.array(1e39)}, 'not finite as float32'),
    ],
)
def test_arrays_not_matching_architecture_are_rejected(arrays, message):
    with pytest.raises(ParametersError, match=message):
        ARCHITECTURE.flatten(arrays)


@pytest.mark.parametrize(
    ('tensors', 'message'),
    [
        ([], '0 floating-point tensors'),
        ([Tensor('w', (1,)), Tensor('w', (2,))], 'two tensors with the same name'),
        ([Tensor('a', (PARAMETERS_MAX,)), Tensor('b', (1,))], 'at most 16777216'),
    ],
)
def test_invalid_architectures_are_rejected(tensors, message):
    with pytest.raises(ParametersError, match=message):
        Architecture(tensors)


@pytest.mark.parametrize(
    'tensor', [('', (1,)), ('w' * 1025, (1,)), ('w', (0,)), ('w', (1,) * 17), ('w', (1,), 'int64')]
)
def test_invalid_tensors_are_rejected(tensor):
    with pytest.raises(ParametersError):
        Tensor(*tensor)


def test_hash_depends_on_tensor_names_types_shapes_and_order():
    variants = [
        TENSORS,
        TENSORS[::-1],
        (*TENSORS[:2], Tensor('t', (), 'float64')),
        (*TENSORS[:2], Tensor('s', (), 'float32')),
        (*TENSORS[:2], Tensor('s', (1,), 'float64')),
        (Tensor('w', (3, 2)), *TENSORS[1:]),
        TENSORS[:2],
    ]
    assert len({Architecture(each).hash for each in variants}) == len(variants)
    assert Architecture(list(TENSORS)) == ARCHITECTURE
    # Robots with different builds must agree on this hash.
    assert ARCHITECTURE.hash == ('6d97c57cf8f610cd8d2a962f382c8f1cde38c6bad588f18489f6cbebfca8f3c6')


@pytest.mark.slow
@given(st.lists(st.floats(width=32, allow_nan=False, allow_infinity=False), min_size=1))
def test_vector_bytes_round_trip(values):
    vector = np.array(values, np.float32)
    assert from_bytes(to_bytes(vector)).tobytes() == vector.tobytes()
    assert digest(vector) == digest(from_bytes(to_bytes(vector)))


def test_invalid_vector_bytes_are_rejected():
    with pytest.raises(ParametersError):
        from_bytes(b'12345')
    with pytest.raises(ParametersError, match='has 10'):
        ARCHITECTURE.check(np.zeros(9, np.float32))
    with pytest.raises(ParametersError, match='not finite'):
        ARCHITECTURE.check(np.full(10, np.inf, np.float32))
