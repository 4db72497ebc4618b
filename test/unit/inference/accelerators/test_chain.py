"""A model falls back when a provider fails, and its engine is built once, in another process."""

from concurrent.futures import ThreadPoolExecutor
import os
import subprocess
import sys

import numpy as np
import onnxruntime
import pytest
from swarm_testing.fake_gpu import CPU, CUDA, PROVIDERS, TENSORRT, FakeGpu
from swarm_testing.onnx_models import linear_model
from swarm_testing.polling import wait_until

from swarm_consensus.inference.accelerators import engine, engine_cache
from swarm_consensus.inference.accelerators.engine_cache import ENGINES_MAX, EngineDirectory
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.loading import load
from swarm_consensus.inference.node.background_engine import BackgroundEngine
from swarm_consensus.inference.spec import spec_from

NO_KERNEL = 'CUDA error cudaErrorNoKernelImageForDevice'
NO_CACHE = ('tensorrt.trt_engine_cache_enable=False',)


@pytest.fixture
def gpu(tmp_path, monkeypatch):
    return FakeGpu(tmp_path / 'gpu', monkeypatch)


@pytest.fixture
def loaded(gpu, tmp_path):
    def loaded(weight=1.0, name='m.onnx', **settings):
        path = linear_model(tmp_path / name, [1, 4], np.full((4, 2), weight, np.float32))
        values = {'input': 'tensor', 'model': str(path), 'labels': ['a', 'b']}
        return load(spec_from(values | {'providers': PROVIDERS} | settings))

    return loaded


def built(model):
    model.info.chain.build_engine(lambda: True)
    return model


def answer(model):
    model.preprocessor.buffer[...] = 1
    return model.run().tolist()


def given(model):
    return model.info.chain.running.session.given


# -- fallback --------------------------------------------------------------------------------------


def test_provider_that_does_not_start_is_replaced_by_the_next(gpu, loaded):
    gpu.set(f'{TENSORRT}.start', 'libnvinfer.so.10 is missing')
    said = f'running on {CUDA}: {TENSORRT} did not start: libnvinfer.so.10 is missing'
    assert loaded(provider_options=NO_CACHE).info.fallback == said


def test_failure_in_the_first_run_falls_back_to_the_cpu(gpu, loaded):
    gpu.set(f'{CUDA}.run', NO_KERNEL)
    model = loaded(providers=[CUDA])
    said = f'running on {CPU}: {CUDA} failed while running the model: {NO_KERNEL}'
    assert (model.info.providers, model.info.fallback) == ((CPU,), said)


def test_each_later_failure_falls_back_without_losing_the_frame(gpu, loaded):
    model = loaded(provider_options=NO_CACHE)
    assert (model.info.providers, model.info.fallback) == (PROVIDERS, '')
    gpu.set(f'{TENSORRT}.run', 'out of memory')
    assert answer(model) == [4, 4]
    assert model.info.providers == (CUDA, CPU)
    gpu.set(f'{CUDA}.run', NO_KERNEL)
    assert answer(model) == [4, 4]
    assert model.info.providers == (CPU,)
    assert 'out of memory' in model.info.fallback and NO_KERNEL in model.info.fallback


def test_detector_falls_back_too(gpu, repository):
    path = repository / 'models' / 'object_detector.onnx'
    values = {'input': 'image', 'task': 'detection', 'model': str(path), 'labels': []}
    gpu.set(f'{CUDA}.run', NO_KERNEL)
    assert load(spec_from(values | {'providers': [CUDA, CPU]})).info.providers == (CPU,)


def test_input_that_fails_on_the_cpu_too_does_not_cost_the_accelerator(loaded):
    model = loaded(providers=[CUDA, CPU])
    chain = model.info.chain
    (source,) = chain.running.session.get_inputs()
    with pytest.raises(Exception, match='invalid dimensions'):
        chain.run(None, {source.name: np.zeros((1, 5), np.float32)})
    assert (model.info.providers, model.info.fallback) == ((CUDA, CPU), '')


def test_file_that_was_replaced_on_the_disk_never_runs_under_the_old_hash(gpu, loaded):
    model = loaded()
    loaded(weight=2.0, providers=[CPU])
    assert 'the model file has changed' in built(model).info.fallback
    assert (answer(model), gpu.builders) == ([4, 4], [])
    gpu.set(f'{CUDA}.run', NO_KERNEL)
    with pytest.raises(Exception, match=NO_KERNEL):
        answer(model)


# -- engines ---------------------------------------------------------------------------------------


def test_model_runs_on_the_next_provider_until_a_child_has_built_its_engine(gpu, loaded):
    gpu.set('building')
    options = ('tensorrt.trt_fp16_enable=True', 'cuda.device_id = 1')
    model = loaded(provider_options=options)
    second_camera = loaded(provider_options=options)
    with ThreadPoolExecutor() as pool:
        builds = pool.map(built, [model, second_camera])
        wait_until(lambda: gpu.builders)
        assert answer(model) == [4, 4]
        assert model.info.fallback.startswith(f'running on {CUDA}: {TENSORRT} has no engine yet')
        gpu.clear('building')
        assert [each.info.fallback for each in builds] == ['', '']
    (directory,) = gpu.cache.iterdir()
    assert given(model) == {
        TENSORRT: {
            'trt_fp16_enable': 'true',
            'trt_engine_cache_enable': 'true',
            'trt_engine_cache_path': str(directory),
        },
        CUDA: {'device_id': '1'},
        CPU: {},
    }
    assert loaded(provider_options=options).info.providers == PROVIDERS
    (builder,) = gpu.builders
    assert builder != os.getpid()


def test_engine_is_not_used_with_other_weights_options_versions_or_device(loaded, monkeypatch):
    built(loaded())
    assert not loaded().info.chain.awaits_engine
    others = [
        loaded(weight=2.0),
        loaded(name='renamed.onnx'),
        loaded(provider_options=['tensorrt.trt_fp16_enable=true']),
    ]
    with monkeypatch.context() as patch:
        patch.setattr(onnxruntime, '__version__', '1.24.0')
        others.append(loaded())
    monkeypatch.setattr(engine, 'gpu_identity', lambda device_id: ('Orin',))
    others.append(loaded())
    assert [model.info.chain.awaits_engine for model in others] == [True] * 5


@pytest.mark.slow
def test_damaged_engine_is_replaced_at_the_next_start(gpu, loaded):
    built(loaded())
    (file,) = gpu.cache.glob('*/*.engine')
    file.write_text('damaged')
    assert 'could not deserialize' in loaded().info.fallback
    assert built(loaded()).info.providers == PROVIDERS


@pytest.mark.slow
def test_crashed_build_is_reported_and_repeated_only_later(gpu, loaded, monkeypatch):
    gpu.set('crash')
    assert 'crashed the runtime' in built(loaded()).info.fallback
    gpu.clear('crash')
    with monkeypatch.context() as patch:
        patch.setattr(engine_cache, 'RETRY_FACTOR', 10_000)
        restarted = loaded()
        assert not restarted.info.chain.awaits_engine
        assert 'crashed the runtime' in restarted.info.fallback
    monkeypatch.setattr(engine_cache, 'RETRY_FACTOR', 0)
    assert built(loaded()).info.providers == PROVIDERS


@pytest.mark.slow
def test_build_that_hangs_ends_at_its_timeout(gpu, loaded):
    gpu.set('building')
    model = built(loaded(engine_timeout=1.0))
    assert 'within engine_timeout, which is 1 s' in model.info.fallback
    assert answer(model) == [4, 4]


@pytest.mark.slow
def test_new_model_cancels_the_build_whose_truncated_engine_is_not_used(gpu, loaded):
    gpu.set('building')
    errors = []
    background = BackgroundEngine(errors.append)
    background.follow(loaded().info)
    wait_until(lambda: list(gpu.cache.glob('*/*.engine')))
    background.follow(loaded(providers=[CPU]).info)
    with pytest.raises(ProcessLookupError):
        os.kill(gpu.builders[0], 0)
    gpu.clear('building')
    model = loaded()
    background.follow(model.info)
    wait_until(lambda: model.info.providers == PROVIDERS)
    background.stop()
    assert (errors, len(gpu.builders)) == ([], 2)


@pytest.mark.slow
def test_graph_that_only_tensorrt_can_run_waits_for_its_engine_and_keeps_it(gpu, loaded):
    gpu.set('plugin')
    with pytest.raises(ModelError, match='labels has 3 entries'):
        loaded(labels=['a', 'b', 'c'])
    assert loaded().info.providers == PROVIDERS
    assert len(gpu.builders) == 1


def test_engine_without_a_cache_is_built_in_the_node_with_a_warning(gpu, loaded):
    gpu.cache.parent.write_text('a file in place of the directory')
    for options, cause in ((NO_CACHE, 'is false'), ((), 'set tensorrt.trt_engine_cache_path')):
        (warning,) = loaded(provider_options=options).info.warnings
        assert warning.startswith('TensorRT has no cache') and cause in warning
    assert gpu.builders == [os.getpid()] * 2


@pytest.mark.parametrize(
    ('option', 'said'),
    [
        (f'trt_engine_cache_path={__file__}', 'trt_engine_cache_path cannot be created'),
        ('device_id=first', 'give the number of a GPU'),
    ],
    ids=['cache', 'device'],
)
def test_invalid_option_of_tensorrt_is_an_error(loaded, option, said):
    with pytest.raises(ModelError, match=said):
        loaded(provider_options=[f'tensorrt.{option}'])


def test_cache_keeps_the_newest_engines_a_running_build_and_foreign_files(tmp_path):
    foreign_lock = tmp_path / 'foreign' / 'build.lock'
    foreign_lock.parent.mkdir()
    foreign_lock.touch()
    os.utime(foreign_lock, (0, 0))
    directories = []
    with EngineDirectory.open(tmp_path, 'building').locked(lambda: True) as lock:
        os.utime(lock, (0, 0))
        for key in range(ENGINES_MAX + 3):
            directories.append(EngineDirectory.open(tmp_path, key).path)
            os.utime(directories[-1] / 'build.lock', (key + 1, key + 1))
    assert [path.exists() for path in directories] == [False] * 3 + [True] * ENGINES_MAX
    assert foreign_lock.exists()
    assert len(list(tmp_path.iterdir())) == ENGINES_MAX + 2


# The declarations of cuda.h and NvInferRuntimeBase.h.
LIBRARIES = """
#include <string.h>
int getInferLibVersion(void) { return 100300; }
int cuInit(unsigned flags) { return 0; }
int cuDriverGetVersion(int *version) { *version = 12060; return 0; }
int cuDeviceGet(int *device, int ordinal) { *device = 7; return ordinal ? 101 : 0; }
int cuDeviceGetName(char *name, int length, int device) { strcpy(name, "Orin"); return 0; }
int cuDeviceGetAttribute(int *value, int attribute, int device) {
  *value = attribute == 16 ? 16 : attribute == 75 ? 8 : device;
  return 0;
}
"""


@pytest.mark.slow
def test_identity_is_read_from_the_libraries(tmp_path):
    library = tmp_path / 'libcuda.so.1'
    compiler = ['cc', '-shared', '-fPIC', '-x', 'c', '-o', library, '-']
    subprocess.run(compiler, input=LIBRARIES, text=True, check=True)
    (tmp_path / 'libnvinfer.so.10').symlink_to(library)
    program = (
        'from swarm_consensus.inference.accelerators.gpu_identity import gpu_identity\n'
        'print(gpu_identity(0)[-6:], "Orin" in gpu_identity(1))'
    )
    environment = os.environ | {'LD_LIBRARY_PATH': str(tmp_path)}
    printed = subprocess.check_output([sys.executable, '-c', program], env=environment, text=True)
    assert printed == "('TensorRT 100300', 'CUDA driver 12060', 'Orin', '16', '8', '7') False\n"
