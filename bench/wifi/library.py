"""Compiles channel.cc against the ns-3 of this machine, once for each version of the source."""

from __future__ import annotations

from hashlib import sha256
import os
from pathlib import Path
import shutil
import subprocess

BUILD = Path(__file__).resolve().parents[2] / 'build' / 'wifi'
SOURCE = Path(__file__).with_name('channel.cc')
# The reorder timeout of channel.cc reads private members of ns-3.
FLAGS = ('-std=c++17', '-O2', '-fno-access-control', '-shared', '-fPIC')
MODULES = ('wifi', 'network', 'mobility', 'propagation', 'core')
ADVICE = 'The Wi-Fi benchmark needs ns-3 3.37 and a C++ compiler: apt install libns3-dev g++'


class Ns3Unavailable(RuntimeError):
    """The library cannot be built on this machine."""


def built_library() -> Path:
    """
    Return the path of the library, and compile it if necessary.

    :raises Ns3Unavailable: the compiler or ns-3 is missing, or ns-3 has another version.
    """
    library = BUILD / f'channel-{sha256(SOURCE.read_bytes()).hexdigest()[:12]}.so'
    if library.exists():
        return library
    compiler = os.environ.get('CXX', 'g++')
    if shutil.which(compiler) is None:
        raise Ns3Unavailable(f'{compiler} was not found. {ADVICE}')
    BUILD.mkdir(parents=True, exist_ok=True)
    # A concurrent run must not load a partial file.
    partial = library.with_suffix(f'.{os.getpid()}')
    linked = [f'-lns3-{module}' for module in MODULES]
    command = [compiler, *FLAGS, str(SOURCE), '-o', str(partial), *linked]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode:
        raise Ns3Unavailable(f'{result.stderr[:1000]}\n{SOURCE.name} did not compile. {ADVICE}')
    return partial.replace(library)
