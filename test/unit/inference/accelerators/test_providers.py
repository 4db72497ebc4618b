"""Tests of execution provider order, fallback messages and invalid settings."""

from __future__ import annotations

import platform

import pytest

from swarm_consensus.inference.accelerators.providers import (
    choose_providers,
    describe_fallback,
    parse_options,
)
from swarm_consensus.inference.errors import ModelError

CPU, CUDA, TENSORRT = 'CPUExecutionProvider', 'CUDAExecutionProvider', 'TensorrtExecutionProvider'
KNOWN = (TENSORRT, CUDA, CPU)


def test_available_first_provider_gives_no_fallback_message():
    choice = choose_providers([CPU], KNOWN, [CPU])
    assert choice.use == (CPU,)
    assert describe_fallback(choice, [CPU], {}) == ''


def test_provider_order_is_kept_and_duplicates_are_dropped():
    assert choose_providers([CUDA, CPU, CUDA], KNOWN, [CPU, CUDA]).use == (CUDA, CPU)


def test_missing_providers_are_reported(monkeypatch):
    monkeypatch.setattr(platform, 'machine', lambda: 'x86_64')
    choice = choose_providers([TENSORRT, CUDA, CPU], KNOWN, [CPU])
    assert choice.use == (CPU,)
    said = describe_fallback(choice, [CPU], {})
    assert said == (
        f'running on {CPU}: {TENSORRT}, {CUDA} not in this build of onnxruntime '
        '(install onnxruntime-gpu in place of onnxruntime)'
    )


def test_jetson_is_not_told_that_the_package_of_pypi_has_tensorrt(monkeypatch):
    monkeypatch.setattr(platform, 'machine', lambda: 'aarch64')
    choice = choose_providers([TENSORRT, CUDA], KNOWN, [CUDA, CPU])
    assert 'no TensorRT: install a build for your JetPack' in describe_fallback(choice, [CUDA], {})


def test_provider_that_failed_to_start_is_reported():
    choice = choose_providers([CUDA, CPU], KNOWN, [CUDA, CPU])
    said = describe_fallback(choice, [CPU], {CUDA: 'did not start'})
    assert said == f'running on {CPU}: {CUDA} did not start'


def test_no_available_provider_suggests_the_cpu_fallback():
    with pytest.raises(ModelError, match=f"has only {CPU}: add '{CPU}' at the end"):
        choose_providers([CUDA], KNOWN, [CPU])


@pytest.mark.parametrize('name', ['cuda', 'CudaExecutionProvider', 'CUDAProvider'])
def test_misspelt_provider_name_gets_a_suggestion(name):
    with pytest.raises(ModelError, match=f"does not know; did you mean '{CUDA}'"):
        choose_providers([name, CPU], KNOWN, [CPU])


@pytest.mark.parametrize(
    ('entry', 'said'),
    [
        ('trt_fp16_enable=true', 'write <provider>.<option>=<value>'),
        ('tensorrt.trt_fp16_enable=', 'write <provider>.<option>=<value>'),
        ('cuda.device_id=1', 'providers has only tensorrt, openvino'),
        ('openvino.device_type=gpu', 'choose CPU, GPU, NPU'),
    ],
)
def test_an_invalid_option_is_an_error(entry, said):
    with pytest.raises(ModelError, match=said):
        parse_options([entry], [TENSORRT, 'OpenVINOExecutionProvider'])
