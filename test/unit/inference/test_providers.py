"""Tests of execution provider order, fallback messages and invalid settings."""

from __future__ import annotations

import numpy as np
import onnxruntime
import pytest
from swarm_testing.onnx_models import linear_model

from swarm_consensus.inference.accelerators.providers import (
    choose_providers,
    describe_fallback,
    parse_options,
)
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.spec import spec_from

CPU, CUDA, TENSORRT = 'CPUExecutionProvider', 'CUDAExecutionProvider', 'TensorrtExecutionProvider'
KNOWN = (TENSORRT, CUDA, CPU)


def test_available_first_provider_gives_no_fallback_message():
    choice = choose_providers([CPU], KNOWN, [CPU])
    assert choice.use == (CPU,)
    assert describe_fallback(choice, [CPU]) == ''


def test_provider_order_is_kept_and_duplicates_are_dropped():
    assert choose_providers([CUDA, CPU, CUDA], KNOWN, [CPU, CUDA]).use == (CUDA, CPU)


def test_missing_providers_are_reported():
    choice = choose_providers([TENSORRT, CUDA, CPU], KNOWN, [CPU])
    assert choice.use == (CPU,)
    said = describe_fallback(choice, [CPU])
    assert said == (
        f'running on {CPU}: {TENSORRT}, {CUDA} not in this build of onnxruntime '
        '(install onnxruntime-gpu in place of onnxruntime)'
    )


def test_provider_that_failed_to_start_is_reported():
    choice = choose_providers([CUDA, CPU], KNOWN, [CUDA, CPU])
    assert describe_fallback(choice, [CPU]) == f'running on {CPU}: {CUDA} did not start'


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
        ('tensorrt.trt_engine_cache_enable=True', 'also set tensorrt.trt_engine_cache_path'),
        ('openvino.device_type=gpu', 'choose CPU, GPU, NPU'),
    ],
)
def test_an_invalid_option_is_an_error(entry, said):
    with pytest.raises(ModelError, match=said):
        parse_options([entry], [TENSORRT, 'OpenVINOExecutionProvider'])


class GpuSession(onnxruntime.InferenceSession):
    """Fake GPU session that runs on the CPU. Providers in `broken` fail to start."""

    broken: tuple[str, ...] = ()

    def __init__(self, source, options, providers, **arguments):
        super().__init__(source, options, [CPU], **arguments)
        self.given = dict(providers)
        if set(self.given) & set(self.broken):
            raise RuntimeError('libnvinfer.so.10 is missing')

    def get_providers(self):
        return list(self.given)


@pytest.fixture
def on_gpu(tmp_path, monkeypatch):
    monkeypatch.setattr(onnxruntime, 'InferenceSession', GpuSession)
    monkeypatch.setattr(onnxruntime, 'get_available_providers', lambda: list(KNOWN))

    def load(*options: str, weight: float = 1.0) -> LoadedModel:
        path = linear_model(tmp_path / 'm.onnx', [1, 4], np.full((4, 2), weight, np.float32))
        values = {'input': 'tensor', 'model': str(path), 'labels': ['a', 'b']}
        return LoadedModel(spec_from(values | {'providers': KNOWN, 'provider_options': options}))

    return load


def test_each_provider_gets_its_options_and_each_model_its_engine_cache(on_gpu, tmp_path):
    options = ('tensorrt.trt_fp16_enable=True', f'tensorrt.trt_engine_cache_path={tmp_path}/cache')
    model = on_gpu(*options, 'cuda.device_id = 1')
    (cache,) = (tmp_path / 'cache').iterdir()
    assert model._opened.session.given == {
        TENSORRT: {
            'trt_fp16_enable': 'true',
            'trt_engine_cache_enable': 'true',
            'trt_engine_cache_path': str(cache),
        },
        CUDA: {'device_id': '1'},
        CPU: {},
    }
    assert model.info.fallback == ''
    on_gpu(*options, weight=2.0)
    assert len(list((tmp_path / 'cache').iterdir())) == 2
    with pytest.raises(ModelError, match='trt_engine_cache_path cannot be created'):
        on_gpu(f'tensorrt.trt_engine_cache_path={tmp_path}/m.onnx')


def test_fallback_to_the_next_provider_keeps_the_failure_reason(on_gpu, monkeypatch):
    monkeypatch.setattr(GpuSession, 'broken', (TENSORRT,))
    said = f'running on {CUDA}: {TENSORRT} did not start: libnvinfer.so.10 is missing'
    assert on_gpu().info.fallback == said


def test_a_fallback_during_a_run_is_reported(on_gpu):
    model = on_gpu()
    # onnxruntime replaces its providers in this way when one raises EPFail in a run.
    model._opened.session.given = {CPU: {}}
    assert model.info.providers == (CPU,)
    assert model.info.fallback.startswith(f'running on {CPU}: {TENSORRT}, {CUDA} failed while')
