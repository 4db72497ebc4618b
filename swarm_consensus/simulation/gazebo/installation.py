"""Finds Gazebo on this machine, and builds the environment that its programs need."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from importlib.machinery import EXTENSION_SUFFIXES
import os
from pathlib import Path
import re
import shutil
import socket
import subprocess
import sys
import zlib

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.middleware import of_graph
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.simulation.gazebo import sdf

VARIABLE = 'SWARM_GAZEBO'
# `make gazebo` installs into this directory of the checkout.
LOCAL = Path(__file__).resolve().parents[3] / 'build' / 'gazebo'
# Subdirectory of LOCAL with a second conda environment: the bindings for our Python version.
BINDINGS = 'bindings'
VERSION_MIN = 8  # Harmonic
PYTHON = f'{sys.version_info.major}.{sys.version_info.minor}'
# Runs in a child process, because a broken driver crashes the process that loads it.
_EGL_PROBE = """
import ctypes as c, sys
egl = c.CDLL(sys.argv[1])
egl.eglGetProcAddress.restype = c.c_void_p
def function(name, *types): return c.CFUNCTYPE(*types)(egl.eglGetProcAddress(name))
query = function(b'eglQueryDevicesEXT', c.c_uint, c.c_int, c.c_void_p, c.c_void_p)
display = function(b'eglGetPlatformDisplayEXT', c.c_void_p, c.c_uint, c.c_void_p, c.c_void_p)
devices, count, EGL_PLATFORM_DEVICE = (c.c_void_p * 16)(), c.c_int(), 0x313F
query(16, devices, c.byref(count))
displays = (c.c_void_p(display(EGL_PLATFORM_DEVICE, d, None)) for d in devices[:count.value])
sys.exit(not any(egl.eglInitialize(each, None, None) for each in displays))
"""


class NotInstalledError(ValueError):
    """No usable Gazebo was found; `make gazebo` installs one."""

    def __init__(self, reason: str) -> None:
        super().__init__(f'{reason}: run `make gazebo`, or see docs/simulation.md#gazebo')
        self.reason = reason


@value
class Gazebo:
    """
    An installation of Gazebo.

    :param prefix: the directory that contains `bin/gz`.
    :param version: major version of gz-sim.
    """

    prefix: Path
    version: int

    def command(self, *arguments: str) -> tuple[str, ...]:
        """Return a `gz sim` command line."""
        return str(self.prefix / 'bin' / 'gz'), 'sim', *arguments

    @property
    def environment(self) -> dict[str, str]:
        """Environment variables for the server and the GUI."""
        return _environment(self.prefix)

    @property
    def bindings(self) -> Path | None:
        """The directory with the Python package `gz`, if it is built for this Python."""
        transport = modules(self.version)[0].replace('.', '/')
        packages = f'lib/python{PYTHON}/site-packages'
        own = f'{BINDINGS}/{packages}', packages, 'lib/python3/dist-packages', 'lib/python'
        for directory in (*(self.prefix / each for each in own), *map(Path, sys.path)):
            if (directory / transport / f'_transport{EXTENSION_SUFFIXES[0]}').is_file():
                return directory
        return None

    @property
    def bindings_environment(self) -> dict[str, str]:
        """Environment variables for a Python process that imports the bindings."""
        variables = {VARIABLE: str(self.prefix)}
        # numpy and rclpy would load the system's C++ library first, which may be too old.
        if (library := self.prefix / 'lib' / 'libstdc++.so.6').is_file():
            variables['LD_PRELOAD'] = str(library)
        return variables

    def egl_environment(self) -> dict[str, str]:
        """
        Return the environment for a working EGL driver: the system's, or conda's Mesa.

        :raises ValueError: if no driver works; the server would crash.
        """
        own = self.prefix / 'lib' / 'libEGL.so.1'
        probe = sys.executable, '-I', '-S', '-c', _EGL_PROBE, str(own) if own.exists() else own.name
        vendors = str(self.prefix / 'share' / 'glvnd' / 'egl_vendor.d')
        base = Path(os.environ.get('XDG_CACHE_HOME') or os.path.expanduser('~/.cache'))
        # Another version of Mesa truncates a shared cache, which ends Gazebo with SIGBUS.
        cache = base / 'swarm_consensus' / f'mesa_{zlib.crc32(bytes(self.prefix)):08x}'
        with suppress(OSError):  # Mesa then works without a cache.
            cache.mkdir(parents=True, exist_ok=True)
        apart = {'MESA_SHADER_CACHE_DIR': os.environ.get('MESA_SHADER_CACHE_DIR') or str(cache)}
        for variables in (apart, apart | {'__EGL_VENDOR_LIBRARY_DIRS': vendors}):
            environment = os.environ | self.environment | variables
            if subprocess.run(probe, env=environment, capture_output=True).returncode == 0:
                return variables
        raise ValueError(
            'Gazebo needs an EGL driver for cameras and lidars, and none works here: install '
            'libegl-mesa0 and libgl1-mesa-dri (Debian, Ubuntu), or mesalib (conda-forge)'
        )

    def find_world(self, name: str) -> Path:
        """Return the path of a world, using the same search path as `gz sim`."""
        directories = [Path(), *map(Path, self.environment['GZ_SIM_RESOURCE_PATH'].split(':'))]
        for share in (self.prefix / 'share' / 'gz', *map(Path, _paths('GZ_CONFIG_PATH'))):
            directories += share.glob('gz-sim*/worlds')
        return next((each / name for each in directories if (each / name).is_file()), Path(name))


def modules(version: int) -> tuple[str, str]:
    """Return the names of the Python modules for transport and messages."""
    if version >= 10:
        return 'gz.transport', 'gz.msgs'
    return f'gz.transport{version + 5}', f'gz.msgs{version + 2}'


def find(*, bindings: bool = True) -> Gazebo:
    """
    Find Gazebo: in SWARM_GAZEBO if set, otherwise on the PATH or in the local build.

    :param bindings: whether Python bindings are required.
    :raises ValueError: there is no usable Gazebo; the message says what to install.
    """
    problem = 'Gazebo is not installed'
    if named := os.environ.get(VARIABLE):
        prefixes, problem = [Path(named)], f'{named} contains no bin/gz'
    else:
        program = shutil.which('gz')
        prefixes = [Path(program).resolve().parents[1], LOCAL] if program else [LOCAL]
    for prefix in prefixes:
        if not (prefix / 'bin' / 'gz').is_file():
            continue
        gazebo = Gazebo(prefix.resolve(), _version(prefix))
        if gazebo.version < VERSION_MIN:
            problem = f'{prefix}/bin/gz has no working `gz sim` of version {VERSION_MIN} or later'
        elif bindings and gazebo.bindings is None:
            problem = f'Gazebo in {prefix} has no {modules(gazebo.version)[0]} for Python {PYTHON}'
        else:
            return gazebo
    raise ValueError(f'{problem}: check {VARIABLE}') if named else NotInstalledError(problem)


def network_environment(network: NetworkSettings) -> dict[str, str]:
    """Return variables that isolate Gazebo's network like DDS; a user's partition is kept."""
    domain = network.domain_id if network.domain_id >= 0 else os.environ.get('ROS_DOMAIN_ID') or 0
    partition = os.environ.get('GZ_PARTITION') or f'{socket.gethostname()}:swarm_{domain}'
    variables = {'GZ_PARTITION': partition}
    if of_graph(network).discovery in ('localhost', 'off'):
        variables['GZ_IP'] = '127.0.0.1'
    return variables


def has_display() -> bool:
    """Return whether a window can be opened."""
    return bool(os.environ.get('DISPLAY') or os.environ.get('WAYLAND_DISPLAY'))


def _version(prefix: Path) -> int:
    """Return the newest major version of gz-sim, which `gz sim` runs; 0 if there is none."""
    listed = subprocess.run(
        [prefix / 'bin' / 'gz', 'sim', '--versions'],
        env=os.environ | _environment(prefix),
        capture_output=True,
        text=True,
    )
    return max(map(int, re.findall(r'^(\d+)\.\d', listed.stdout, re.MULTILINE)), default=0)


def _environment(prefix: Path) -> dict[str, str]:
    libraries = _paths('LD_LIBRARY_PATH')
    if sys.prefix != sys.base_prefix:
        # The ROS wheels bundle their own builds of libraries that Gazebo also uses.
        libraries = [each for each in libraries if not Path(each).is_relative_to(sys.prefix)]
    paths = {
        'PATH': [str(prefix / 'bin'), *_paths('PATH')],
        'LD_LIBRARY_PATH': libraries,
        'GZ_SIM_SYSTEM_PLUGIN_PATH': _paths('GZ_SIM_SYSTEM_PLUGIN_PATH') + libraries,
        'GZ_SIM_RESOURCE_PATH': _paths('GZ_SIM_RESOURCE_PATH'),
    }
    for attribute, path in _exported_paths():
        kind = 'SYSTEM_PLUGIN' if attribute == 'plugin_path' else 'RESOURCE'
        paths[f'GZ_SIM_{kind}_PATH'].append(path)
    if (prefix / 'conda-meta').is_dir():
        # These replace `conda activate` and override the settings of a sourced ROS with another
        # Gazebo.
        paths['OGRE2_RESOURCE_PATH'] = [str(prefix / 'lib' / 'OGRE-Next')]
        paths['GZ_CONFIG_PATH'] = [str(prefix / 'share' / 'gz')]
    return {name: os.pathsep.join(entries) for name, entries in paths.items()}


def _exported_paths() -> Iterator[tuple[str, str]]:
    """Yield the model, media and plugin paths that ROS packages export, as ros_gz_sim does."""
    for prefix in _paths('AMENT_PREFIX_PATH'):
        for manifest in Path(prefix).glob('share/*/package.xml'):
            if manifest.is_file() and b'<gazebo_ros' in manifest.read_bytes():
                for export in sdf.read(manifest).iterfind('export/gazebo_ros'):
                    for attribute, path in export.items():
                        yield attribute, path.replace('${prefix}', str(manifest.parent))


def _paths(variable: str) -> list[str]:
    return [each for each in os.environ.get(variable, '').split(os.pathsep) if each]
