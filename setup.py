"""
The way in where no ROS 2 is installed: `pip install .` in a plain virtual environment.

It drives the same CMakeLists.txt as colcon, against the ROS 2 wheels from PyPI that stand in
build_support/requirements.py (colcon itself does not come by here). CMake installs into a staging
folder; its Python package goes into the wheel with our modules, the rest (lib/, share/, include/)
as data files, which pip puts below the prefix of the environment.

Name, version and maintainer are those of package.xml.
"""

from __future__ import annotations

from importlib.metadata import distributions
from importlib.util import find_spec
import os
from pathlib import Path
import shutil
import subprocess
import sys
import sysconfig
from xml.etree import ElementTree

from setuptools import Distribution, setup
from setuptools.command.build_py import build_py

# isort: split
# setuptools brings its own distutils, but has to be imported first.
from distutils.command.install_data import install_data

ROOT = Path(__file__).resolve().parent
# pip runs this file through the backend, which lies there; other tools may run it directly.
sys.path.insert(0, str(ROOT / 'build_support'))

from backend import EDITABLE_VARIABLE  # noqa: E402
import interface_packages  # noqa: E402
import requirements  # noqa: E402
from set_up import KEPT_VARIABLE, copy_folders  # noqa: E402

PACKAGE = 'swarm_consensus'
ROS = requirements.distribution()
BUILD = Path('build') / f'wheel-{ROS}-{sys.implementation.cache_tag}'
STAGING = BUILD / 'staging'
# CMakeLists.txt reads these lines too, so that colcon installs the same programs.
EXECUTABLES = [
    'agent_node = swarm_consensus.features.agents.node:main',
    'consensus_node = swarm_consensus.core.ros.node.consensus_node:main',
    'detections_node = swarm_consensus.inference.node.without_model.detections_node:main',
    'gazebo_node = swarm_consensus.simulation.gazebo.gazebo_node:main',
    'http_node = swarm_consensus.views.http.node:main',
    'inference_node = swarm_consensus.inference.node.inference_node:main',
    'measurement_node = swarm_consensus.features.measurements.node.measurement_node:main',
    'nav_worker = swarm_consensus.features.fleet.tasks.worker.nav_worker:main',
    'route_driver = swarm_consensus.features.fleet.routes.driver_node.node:main',
    'rule_topics = swarm_consensus.features.stop.node.rule_topics:main',
    'sim_node = swarm_consensus.simulation.node.sim_node:main',
    'station_node = swarm_consensus.features.admin.stations.node.station_node:main',
    'swarm = swarm_consensus.cli.main:main',
    'velocity_gate = swarm_consensus.features.stop.node.velocity_gate:main',
    'view_node = swarm_consensus.views.live.view_node:main',
]


def describe() -> dict[str, str]:
    """Give the metadata that package.xml holds."""
    package = ElementTree.parse(ROOT / 'package.xml').getroot()

    def text(tag: str) -> str:
        return ' '.join((package.findtext(tag) or '').split())

    maintainer = package.find('maintainer')
    assert maintainer is not None, 'package.xml names no maintainer'
    return {
        'name': text('name'),
        'version': text('version'),
        'description': text('description'),
        'license': text('license'),
        'maintainer': maintainer.text or '',
        'maintainer_email': maintainer.get('email', ''),
    }


def ros_prefix() -> Path:
    """
    Find where the ROS 2 wheels are: in this environment, or in the one that pip made to build.

    :raises SystemExit: when they are not installed.
    """
    spec = find_spec('rosidl_cmake')
    if spec is None or spec.origin is None:
        raise SystemExit(
            'The ROS 2 wheels that generate the interfaces are not installed. Let pip do it: '
            "'pip install .' without --no-build-isolation. Or install what "
            "'python build_support/requirements.py build' prints."
        )
    # <prefix>/lib/python3.x/site-packages/rosidl_cmake/__init__.py
    return Path(spec.origin).parents[4]


def run(command: list[str], environment: dict[str, str]) -> None:
    """
    Run a step of the build.

    :raises SystemExit: when it fails; its own output stands above.
    """
    code = subprocess.call(command, env=environment)
    if code:
        raise SystemExit(f'failed with exit code {code}: {" ".join(command)}')


def tools_of_the_build(prefix: str) -> str:
    """Name all that compiled files depend on beside our own sources."""
    packages = {f'{each.name} {each.version}' for each in distributions()}
    return '\n'.join([str(ROOT), prefix, sys.executable, *sorted(packages)])


def build_and_stage() -> None:
    """Generate and compile the interfaces; install all but our modules into the staging folder."""
    prefix = str(ros_prefix())
    # Not added to but replaced: a ROS 2 that is sourced beside would be found first.
    environment = {
        **os.environ,
        'ROS_DISTRO': '',
        'AMENT_PREFIX_PATH': prefix,
        'CMAKE_PREFIX_PATH': prefix,
        'LD_LIBRARY_PATH': str(Path(prefix) / 'lib'),
    }
    shutil.rmtree(STAGING, ignore_errors=True)
    # CMake remembers paths of the environment it ran in, which pip makes anew for each wheel. The
    # one of `make` stays: there only what has changed is compiled again.
    made_with, tools = BUILD / 'made_with.txt', tools_of_the_build(prefix)
    if not made_with.exists() or made_with.read_text() != tools:
        shutil.rmtree(BUILD, ignore_errors=True)
        BUILD.mkdir(parents=True)
        made_with.write_text(tools)
    # Made anew: CMake takes every folder that it finds there.
    further = BUILD / 'interface_packages'
    shutil.rmtree(further, ignore_errors=True)
    for name in interface_packages.names():
        interface_packages.write(name, further / name)
    # Optimization triples the time of the compiler, which the first `make` has to wait for.
    build_type = 'None' if EDITABLE_VARIABLE in os.environ else 'Release'
    run(
        [
            'cmake',
            *('-S', str(ROOT)),
            *('-B', str(BUILD / 'cmake')),
            *('-G', 'Ninja'),
            f'-DCMAKE_BUILD_TYPE={os.environ.get("CMAKE_BUILD_TYPE", build_type)}',
            f'-DCMAKE_INSTALL_PREFIX={STAGING.resolve()}',
            f'-DPython3_EXECUTABLE={sys.executable}',
            '-DBUILD_TESTING=OFF',
            '-DSWARM_CONSENSUS_CPP=OFF',
            '-DSWARM_CONSENSUS_MODULES=OFF',
            f'-DSWARM_CONSENSUS_INTERFACE_PACKAGES={further.resolve()}',
        ],
        environment,
    )
    run(['cmake', '--build', str(BUILD / 'cmake'), '--target', 'install'], environment)


def stage_once(kept: Path) -> None:
    """Take over what was built of the same interfaces, or build and keep it."""
    if kept.is_dir():
        shutil.rmtree(STAGING, ignore_errors=True)
        shutil.copytree(kept, STAGING)
        copy_folders(STAGING / 'share' / PACKAGE)
        return
    build_and_stage()
    # Whole or not at all: others may look at the same time.
    own = kept.with_name(f'{kept.name}.{os.getpid()}')
    shutil.copytree(STAGING, own)
    try:
        own.rename(kept)
    except OSError:
        shutil.rmtree(own)  # another one was faster


class BuildPython(build_py):
    """Put the staged Python package into the wheel, and our modules or the finder of them."""

    def run(self) -> None:
        """Build with CMake and copy."""
        if kept := os.environ.get(KEPT_VARIABLE):
            stage_once(Path(kept))
        else:
            build_and_stage()
        target = Path(self.build_lib)
        shutil.rmtree(target, ignore_errors=True)
        leave_out = shutil.ignore_patterns('__pycache__', '*.c')
        generated = next((STAGING / 'lib').glob(f'python3*/*-packages/{PACKAGE}'))
        for name in (PACKAGE, *interface_packages.names()):
            shutil.copytree(generated.parent / name, target / name, ignore=leave_out)
        if EDITABLE_VARIABLE in os.environ:
            # With an __init__.py the generated folder would pass for the whole package.
            (target / PACKAGE / '__init__.py').unlink()
            finder = '_swarm_consensus_editable'
            shutil.copy(ROOT / 'build_support' / f'{finder}.py', target)
            (target / f'{finder}.pth').write_text(
                f'import {finder}; {finder}.install({str(ROOT)!r})\n'
            )
        else:
            shutil.copytree(ROOT / PACKAGE, target / PACKAGE, ignore=leave_out, dirs_exist_ok=True)
            # For `swarm --version`. Not in the staging folder, which is reused across commits.
            script = ROOT / PACKAGE / 'core' / 'base' / 'commit.py'
            commit = subprocess.check_output([sys.executable, '-I', script])
            (target / PACKAGE / 'commit.txt').write_bytes(commit)


class InstallData(install_data):
    """Put the rest of the staging folder into the wheel, below the prefix."""

    def run(self) -> None:
        """List the files that CMake has staged by now, and copy them."""
        found: dict[str, list[str]] = {}
        for path in sorted(STAGING.rglob('*')):
            place = path.relative_to(STAGING)
            python = place.parts[0] == 'lib' and place.parts[1:2] == (python_folder(),)
            # That resource names the environment of the build, which is gone by then; and generated
            # sources are of no use once they are compiled.
            useless = 'parent_prefix_path' in place.parts or path.suffix == '.c'
            if path.is_file() and not python and not useless:
                found.setdefault(str(place.parent), []).append(str(path))
        self.data_files = list(found.items())
        super().run()


def python_folder() -> str:
    """Give the folder of lib/ that holds Python packages, e.g. python3.11."""
    return f'python{sysconfig.get_python_version()}'


class BinaryDistribution(Distribution):
    """Holds compiled code, so the wheel is for one platform and one version of Python."""

    def has_ext_modules(self) -> bool:
        """Say so though no Extension is declared: CMake compiles."""
        return True


setup(
    **describe(),
    long_description=(ROOT / 'README.md').read_text() if (ROOT / 'README.md').exists() else '',
    long_description_content_type='text/markdown',
    python_requires='>=3.11',
    packages=[PACKAGE],
    # The list is made while building; one entry makes setuptools run the command.
    data_files=[(f'share/{PACKAGE}', ['package.xml'])],
    install_requires=requirements.runtime(ROS),
    extras_require=requirements.extras(ROS),
    entry_points={'console_scripts': EXECUTABLES},
    classifiers=[
        'Intended Audience :: Developers',
        'Operating System :: POSIX :: Linux',
        'Programming Language :: Python :: 3',
        'Topic :: Scientific/Engineering',
    ],
    options={'build': {'build_base': str(BUILD / 'setuptools')}},
    distclass=BinaryDistribution,
    cmdclass={'build_py': BuildPython, 'install_data': InstallData},
)
