"""The GPU and the libraries for which a TensorRT engine is valid, as their C interfaces tell."""

from __future__ import annotations

import ctypes
from functools import cache

# Several major versions can be installed side by side, and onnxruntime does not say which it uses.
_TENSORRT_MAJORS = range(8, 14)
_NAME_BYTES = 256
# CUdevice_attribute of cuda.h: the number of multiprocessors, and the compute capability. All
# Jetson Orin modules have the same name, and differ in the first.
_ATTRIBUTES = (16, 75, 76)


@cache
def gpu_identity(device_id: int) -> tuple[str, ...]:
    """Return the versions of TensorRT and of the CUDA driver, and the device; omit the unknown."""
    libraries = [_library(f'libnvinfer.so.{major}') for major in _TENSORRT_MAJORS]
    versions = [f'TensorRT {library.getInferLibVersion()}' for library in libraries if library]
    return (*versions, *_cuda_identity(device_id))


def _library(name: str) -> ctypes.CDLL | None:
    try:
        return ctypes.CDLL(name)
    except OSError:
        return None


def _cuda_identity(device_id: int) -> tuple[str, ...]:
    cuda = _library('libcuda.so.1')
    device = ctypes.c_int()
    # Each function returns 0 on success. Without a device, TensorRT itself reports the cause.
    if cuda is None or cuda.cuInit(0) or cuda.cuDeviceGet(ctypes.byref(device), device_id):
        return ()
    number = ctypes.c_int()
    cuda.cuDriverGetVersion(ctypes.byref(number))
    name = ctypes.create_string_buffer(_NAME_BYTES)
    cuda.cuDeviceGetName(name, _NAME_BYTES, device)
    identity = [f'CUDA driver {number.value}', name.value.decode(errors='replace')]
    for attribute in _ATTRIBUTES:
        cuda.cuDeviceGetAttribute(ctypes.byref(number), attribute, device)
        identity.append(str(number.value))
    return tuple(identity)
