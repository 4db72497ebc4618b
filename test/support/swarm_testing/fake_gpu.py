"""
A stand-in for onnxruntime with TensorRT and CUDA, which computes on the CPU.

It follows onnxruntime's source. An engine is built while the session is created, with the GIL held,
and is named after the model's file but not its weights. A cached engine that is damaged makes the
creation fail. A missing CUDA kernel raises `Fail`, and only in a run.

Files in the directory of `FakeGpu` switch the faults on, also in child processes.
"""

import ctypes
import os
from pathlib import Path
import signal

import onnxruntime
from onnxruntime.capi.onnxruntime_pybind11_state import Fail

CPU = 'CPUExecutionProvider'
CUDA = 'CUDAExecutionProvider'
TENSORRT = 'TensorrtExecutionProvider'
PROVIDERS = (TENSORRT, CUDA, CPU)
VARIABLE = 'FAKE_GPU'


def _switch(name):
    return Path(os.environ[VARIABLE], name)


class GpuSession(onnxruntime.InferenceSession):
    """A session; `given` has the options of each provider."""

    def __init__(self, source, options, providers, **arguments):
        super().__init__(source, options, [CPU], **arguments)
        self.given = dict(providers)
        for provider in self.given:
            if _switch(f'{provider}.start').exists():
                raise RuntimeError(_switch(f'{provider}.start').read_text())
        if TENSORRT in self.given:
            self._load_engine('' if isinstance(source, bytes) else Path(source).name)
        elif _switch('plugin').exists():
            raise Fail('TRT:Plugin_TRT(-1) is not a registered function/op')

    def _load_engine(self, name):
        options = self.given[TENSORRT]
        engine = None
        if options.get('trt_engine_cache_enable') == 'true':
            engine = Path(options['trt_engine_cache_path'], f'{name}.engine')
        if engine is not None and engine.exists():
            if engine.read_text() != 'whole':
                raise RuntimeError('TensorRT EP could not deserialize engine from cache')
            return
        with _switch('builds').open('a') as builds:
            print(os.getpid(), file=builds)
        if engine is not None:
            engine.write_text('')
        if _switch('crash').exists():
            os.kill(os.getpid(), signal.SIGKILL)
        # Unlike Python's functions, those of a PyDLL never release the GIL.
        libc = ctypes.PyDLL(None)
        while libc.access(bytes(_switch('building')), os.F_OK) == 0:
            libc.usleep(20_000)
        if engine is not None:
            engine.write_text('whole')

    def get_providers(self):
        return list(self.given)

    def run(self, *arguments):
        for provider in self.given:
            if _switch(f'{provider}.run').exists():
                raise Fail(_switch(f'{provider}.run').read_text())
        return super().run(*arguments)


def install(replace=setattr):
    """Replace onnxruntime's session in this process."""
    replace(onnxruntime, 'InferenceSession', GpuSession)
    replace(onnxruntime, 'get_available_providers', lambda: list(PROVIDERS))


class FakeGpu:
    """Installs the stand-in in this process and its children, with an empty cache."""

    def __init__(self, directory, monkeypatch):
        directory.mkdir()
        self.cache = directory / 'swarm_consensus' / 'engines'
        (directory / 'sitecustomize.py').write_text(f'import {__name__}\n{__name__}.install()\n')
        paths = [directory, Path(__file__).parents[1], os.environ.get('PYTHONPATH')]
        self.variables = {
            'PYTHONPATH': os.pathsep.join(map(str, filter(None, paths))),
            VARIABLE: str(directory),
            'XDG_CACHE_HOME': str(directory),
        }
        for name, text in self.variables.items():
            monkeypatch.setenv(name, text)
        install(monkeypatch.setattr)

    def set(self, fault, text=''):
        """Switch on `<provider>.start`, `<provider>.run`, `plugin`, `crash` or `building`."""
        _switch(fault).write_text(text)

    def clear(self, fault):
        _switch(fault).unlink()

    @property
    def builders(self):
        """The process id of each build that has begun."""
        file = _switch('builds')
        return [int(line) for line in file.read_text().split()] if file.exists() else []
