"""The rules of ARCHITECTURE.md, checked by reading the imports of the source."""

from __future__ import annotations

import ast
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from graphlib import CycleError, TopologicalSorter
from pathlib import Path
import re
import subprocess
import sys

import pytest
from swarm_testing.imports import FLEET, import_statements

from swarm_consensus.core.manifest import manifests
from swarm_consensus.features import FEATURES

PACKAGE = 'swarm_consensus'
ROOT = Path(__file__).resolve().parents[2]
SOURCE = ROOT / PACKAGE

GENERATED = frozenset({'msg', 'srv', 'action'})
ROS = frozenset(
    {
        *('ament_index_python', 'launch', 'launch_ros', 'rclpy', 'rpyutils'),
        *('action_msgs', 'builtin_interfaces', 'diagnostic_msgs', 'geometry_msgs'),
        *('lifecycle_msgs', 'nav2_msgs', 'nav_msgs', 'rcl_interfaces', 'rosgraph_msgs'),
        *('sensor_msgs', 'std_msgs', 'std_srvs', 'tf2_msgs', 'vision_msgs'),
        'visualization_msgs',
    }
)

# The packages that each package may import besides itself and the core: only earlier ones.
PACKAGES = {
    'core': '',
    'inference': '',
    'features': 'inference',
    'client': 'features',
    'missions': 'features',
    'simulation': 'features inference',
    'views': 'features client',
    'examples': 'features inference simulation client missions',
    'operations': 'features inference simulation views client',
    'cli': 'features inference simulation views client examples operations',
}
# The only feature that the core imports: keys and leases are part of its state.
CORE_FEATURE = 'features.keyvalue.protocol.'
CORE_LIBRARIES = frozenset(
    'cryptography mcap msgspec nacl numpy psutil yaml zenoh zstandard'.split()
)

PROTOCOL = re.compile(r'core\.log\.raft\b|inference\.parameters\b|.*\.protocol\b')
# Values and pure functions that a protocol may import besides other protocols.
PURE = re.compile(
    r'core\.base\b(?!\.(graph|geometry))'
    r'|core\.base\.geometry\.(polygons|rigid|segments|types|uncertainty)\b'
    r'|core\.decide\.answers\.(held|present)_answers\b'
    r'|core\.decide\.(values|policy|fusion)\b|core\.log\.state\.(replicated_type|storage_format)\b'
    r'|core\.(loop\.values\.feature_values|settings\.size_limits)\b|features\.[\w.]+\.settings'
    r'|features\.fleet\.site\.(blockages|locations|site)\b'
    r'|features\.fleet\.site\.graph\.(curves|exits|infill|lanes|open_floor|parking)\b'
    r'|features\.fleet\.site\.graph\.(paths|roadmap|waypoints)\b'
    r'|core\.radio\.(pacing\.budget|pieces|wire\.(chunks|errors|frame))\b'
    r'|features\.admin\.stations\.messages'
)
# Modules that may import ROS or each other.
WITH_ROS = re.compile(
    r'(cli|client|examples|operations|inference\.node|simulation\.(node|gazebo))\b'
    r'|views\.(live|console|http\.(api|backend|call|node|openapi|operation|polling|resources))\b'
    r'|core\.(radio\.link\b|client\.(?!channel\b)|ros\.(?!patches|processes|sockets))'
    r'|core\.ros\.patches\.(?!catalog|findings|interface_imports|machine_id|native)'
    r'|features\.([\w.]+\.(node|client|cli)|fleet\.tasks\.worker|agents\.(assistant|cameras))\b'
    r'|features\.fleet\.routes\.(driver_node|wire)\b'
)
IN_LOOP = re.compile(
    r'core\.(decide|health|log|loop|members|radio\.runtime)\b|features\.[\w.]+\.runtime\b'
)

# A protocol gets time and random numbers from its caller, and does no I/O.
WORLD = frozenset(
    {
        *('asyncio', 'concurrent', 'datetime', 'io', 'logging', 'multiprocessing', 'os'),
        *('pathlib', 'queue', 'secrets', 'select', 'selectors', 'shutil', 'signal', 'socket'),
        *('sqlite3', 'subprocess', 'tempfile', 'threading', 'time', 'uuid'),
    }
)


@dataclass(frozen=True, slots=True)
class Import:
    """An imported module, with its absolute name."""

    place: str
    module: str

    @property
    def top(self) -> str:
        """Return the top-level package name."""
        return self.module.split('.')[0]

    @property
    def inner(self) -> str:
        """Return the module name relative to the package."""
        return self.module.removeprefix(f'{PACKAGE}.')


def imports_of(text: str, path: Path) -> Iterator[Import]:
    """Yield all imports of a module, including local and TYPE_CHECKING imports."""
    file = path.relative_to(ROOT)
    parts = file.with_suffix('').parts
    for node in import_statements(text):
        if isinstance(node, ast.Import):
            for name in node.names:
                yield Import(f'{file}:{node.lineno}', name.name)
        else:
            base = list(parts[: len(parts) - node.level]) if node.level else []
            module = '.'.join(base + ([node.module] if node.module else []))
            # In `from swarm_consensus.core.ros import convert`, the imported name is a module.
            for name in node.names:
                yield Import(f'{file}:{node.lineno}', f'{module}.{name.name}')


def name_of(path: Path) -> str:
    return '.'.join(path.relative_to(ROOT).with_suffix('').parts).removesuffix('.__init__')


def inner(path: Path) -> str:
    return name_of(path).removeprefix(f'{PACKAGE}.')


def feature_of(module: str) -> str:
    """Return the feature to which a module belongs, or ''."""
    found = (name for name, at in FEATURES.items() if f'{module}.'.startswith(f'features.{at}.'))
    return next(found, '')


@cache
def sources() -> dict[Path, str]:
    """Return the text of every module."""
    paths = sorted(SOURCE.glob('*/**/*.py'))
    return {path: path.read_text() for path in paths}


def is_allowed(importer: str, imported: Import) -> bool:
    """Return whether `importer`, named relative to the package, may use this import."""
    package, target = importer.split('.')[0], imported.inner.split('.')
    protocol = PROTOCOL.match(importer)
    if imported.top in ROS or (imported.top == PACKAGE and target[0] in GENERATED):
        return bool(WITH_ROS.match(importer))
    if imported.top in sys.stdlib_module_names:
        return not (protocol and imported.top in WORLD)
    if imported.top != PACKAGE:
        if protocol:
            return imported.top in {'numpy', 'scipy'}
        return package != 'core' or imported.top in CORE_LIBRARIES
    if protocol and not (PROTOCOL.match(imported.inner) or PURE.match(imported.inner)):
        return False
    if IN_LOOP.match(importer) and WITH_ROS.match(imported.inner):
        return False
    if package == 'core' and target[0] == 'features':
        is_store = importer.startswith('core.log.state.') and imported.inner.startswith(
            CORE_FEATURE
        )
        return is_store or target[1] in {'FEATURES', 'PACKAGES'}
    if importer.endswith('.manifest') and package != 'core':
        return bool(re.match(r'core\.(manifest|base\.graph|radio\.wire\.frame)\b', imported.inner))
    return target[0] in {'core', package, *PACKAGES[package].split()}


def violations(text: str, path: Path) -> list[str]:
    return [
        f'{each.place} may not import {each.module}'
        for each in imports_of(text, path)
        if not is_allowed(inner(path), each)
    ]


def test_every_module_imports_only_what_its_role_allows() -> None:
    found = [each for path, text in sources().items() for each in violations(text, path)]
    assert not found, '\n'.join(found)


@pytest.mark.parametrize(
    ('directory', 'line'),
    [
        ('core/log/raft', 'import time'),
        ('core/log/raft', 'import msgspec'),
        ('core/log/raft', 'from swarm_consensus.core import storage'),
        ('core/log/raft', 'from ...storage import port'),
        ('features/stop/protocol', 'import rclpy.node'),
        ('features/stop/protocol', 'from swarm_consensus.features.stop import runtime'),
        ('features/stop/runtime', 'from swarm_consensus.msg import Frame'),
        ('features/stop/runtime', 'def late():\n    import swarm_consensus.core.ros.convert'),
        ('features/stop', 'from swarm_consensus.simulation import world'),
        ('features/stop/cli', 'from swarm_consensus.client import SwarmClient'),
        ('features/stop/cli', 'from swarm_consensus.cli._support import verbs'),
        ('features/stop/cli', 'from swarm_consensus.views import text'),
        ('inference', 'from swarm_consensus.features.models.protocol import merge'),
        ('core/loop/interface', 'from swarm_consensus.features.stop import messages'),
        ('core/ros/node', 'from swarm_consensus.features import mapping'),
        ('core/ros/node', 'from swarm_consensus.cli import main'),
        ('core/log/state', 'from swarm_consensus.features.fleet.fleet_state import layout'),
        (
            'core/log/state',
            'if TYPE_CHECKING:\n    import swarm_consensus.features.fleet.tasks.protocol',
        ),
        ('core/log/state', 'from swarm_consensus.features.keyvalue import runtime'),
        ('core/ros/node', 'import onnxruntime'),
        ('core/client', 'from swarm_consensus.client import SwarmClient'),
        ('client', 'import swarm_consensus.cli.main'),
        ('views', 'from swarm_consensus.simulation import world'),
        ('features/stop', 'from swarm_consensus.operations import doctor'),
        ('views', 'from swarm_consensus.unknown import topics'),
    ],
)
def test_layer_check_detects_a_forbidden_import(directory: str, line: str) -> None:
    assert violations(line, SOURCE / directory / 'module.py')


def test_packages_import_only_earlier_ones_in_the_order_of_the_architecture() -> None:
    order = list(PACKAGES)
    for index, allowed in enumerate(PACKAGES.values()):
        assert set(allowed.split()) <= set(order[:index]), order[index]
    table = (ROOT / 'ARCHITECTURE.md').read_text().partition('| directory of `swarm_consensus/`')[2]
    names = ''.join(row.split('|')[1] for row in table.partition('\n\n')[0].splitlines()[1:])
    assert re.findall(r'`(\w+)/`', names) == order


def core_directory(module: str) -> str:
    """Return the directory of a module of the core. One at the third level counts as its parent."""
    return '.'.join(module.split('.')[:-1][:3])


def test_directories_of_the_core_have_no_import_cycles() -> None:
    modules = {inner(path): path for path in SOURCE.glob('core/**/[!_]*.py')}
    graph = defaultdict(set)
    for module, path in modules.items():
        for each in imports_of(sources()[path], path):
            for imported in {each.inner, each.inner.rpartition('.')[0]} & modules.keys():
                graph[core_directory(module)].add(core_directory(imported))
        graph[core_directory(module)].discard(core_directory(module))
    assert 'core.log.raft' in graph['core.log.runtime']
    TopologicalSorter(graph).prepare()


def test_architecture_lists_the_directories_of_the_core() -> None:
    table = (ROOT / 'ARCHITECTURE.md').read_text().partition('| directory of `core/` |')[2]
    listed = re.findall(r'^\| `(\w+)/`', table.partition('\n\n')[0], re.MULTILINE)
    assert sorted(listed) == sorted(path.parent.name for path in SOURCE.glob('core/*/__init__.py'))


def test_reading_guide_of_the_architecture_names_real_files_and_every_feature() -> None:
    guide = (ROOT / 'ARCHITECTURE.md').read_text().partition('## Where to begin')[2]
    files = re.findall(r'`([\w/]+\.py)`', guide.partition('\n## ')[0])
    features = guide.partition('| if you use |')[2].partition('\n\n')[0]
    assert files
    assert [file for file in files if not (SOURCE / file).exists()] == []
    assert set(re.findall(r'`(\w+)`', features)) == set(FEATURES)


def test_readme_of_decide_names_real_files_and_every_directory() -> None:
    decide = SOURCE / 'core' / 'decide'
    readme = (decide / 'README.md').read_text()
    files = re.findall(r'`([\w/]+\.py)`', readme)
    assert files
    assert [
        file for file in files if not any((at / file).exists() for at in (decide, SOURCE))
    ] == []
    listed = re.findall(r'^\| `(\w+)/`', readme, re.MULTILINE)
    assert sorted(listed) == sorted(path.parent.name for path in decide.glob('*/__init__.py'))


def test_features_import_exactly_the_features_that_they_require_and_no_cycle() -> None:
    imported: dict[str, set[str]] = {name: set() for name in FEATURES}
    for path, text in sources().items():
        if own := feature_of(inner(path)):
            imported[own] |= {feature_of(each.inner) for each in imports_of(text, path)} - {own, ''}
    assert imported == {each.name: set(each.requires) for each in manifests()}
    TopologicalSorter(imported).prepare()


def test_only_the_assistant_and_the_record_require_the_fleet() -> None:
    users = {feature.name for feature in manifests() if FLEET.intersection(feature.requires)}
    assert users - FLEET == {'agents', 'work_record'}


def test_core_names_no_module_of_a_feature_in_a_string() -> None:
    named = re.compile(rf'features\.({"|".join(FEATURES.values())})\b')
    texts = [text for path, text in sources().items() if inner(path).startswith('core.')]
    assert {name for text in texts for name in named.findall(text)} == {'keyvalue'}


def test_every_feature_has_a_manifest_and_a_readme() -> None:
    for path in SOURCE.glob('features/**/[!_]*.py'):
        assert feature_of(inner(path)), f'add the feature of {path} to features/__init__.py'
    for name, package in FEATURES.items():
        for file in ('manifest.py', 'README.md'):
            path = SOURCE.joinpath('features', *package.split('.'), file)
            assert path.exists(), f'feature {name}: write {file}'


def test_no_directory_has_more_than_30_modules() -> None:
    counts = Counter(path.parent for path in sources() if path.name != '__init__.py')
    assert [str(directory) for directory, count in counts.items() if count > 30] == []


def test_a_public_class_name_is_defined_once() -> None:
    places = defaultdict(list)
    for path, text in sources().items():
        # These types must have the names of the ROS interfaces that they mirror.
        if path.name != '_dds_types.py':
            for name in re.findall(r'^class ([A-Z]\w*)', text, re.MULTILINE):
                places[name].append(inner(path))
    # Each of these names is shared by two released classes.
    released = {'ActivityCancelled', 'Decision'}
    assert {
        name: found for name, found in places.items() if found[1:] and name not in released
    } == {}


def circle(texts: dict[Path, str]) -> list[str]:
    """
    Return an import cycle, with the first module repeated at the end, or [] if there is none.

    Local and TYPE_CHECKING imports count, because a reader still needs all the files.
    """
    names = {name_of(path) for path in texts}
    graph = {}
    for path, text in texts.items():
        graph[name_of(path)] = found = set()
        for each in imports_of(text, path):
            # In `from module import name`, the name is either a module or an attribute of one.
            found |= {each.module, each.module.rpartition('.')[0]} & names
            if each.module in names:
                found.discard(each.module.rpartition('.')[0])
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        return list(error.args[1])
    return []


def test_modules_have_no_import_cycles() -> None:
    found = circle(sources())
    assert not found, ' <- '.join(found)


@pytest.mark.parametrize(
    'line',
    [
        'from swarm_consensus.core.loop.b import x',
        'from swarm_consensus.core.loop import b',
        'from . import b',
        'import swarm_consensus.core.loop.b',
        'if TYPE_CHECKING:\n    from swarm_consensus.core.loop.b import x',
        'def late():\n    from swarm_consensus.core.loop.b import x',
    ],
)
def test_cycle_check_detects_an_import_cycle(line: str) -> None:
    a, b = SOURCE / 'core' / 'loop' / 'a.py', SOURCE / 'core' / 'loop' / 'b.py'
    back = 'from swarm_consensus.core.loop.a import y'
    assert set(circle({a: line, b: back})) == {name_of(a), name_of(b)}
    assert not circle({a: '', b: back})


def test_no_module_lies_outside_the_packages() -> None:
    assert [path.name for path in SOURCE.glob('*.py')] == ['__init__.py']


def test_top_level_init_file_is_empty() -> None:
    assert (SOURCE / '__init__.py').read_bytes() == b''


def world_access(text: str) -> list[str]:
    """Return uses of the global random generator and of file or terminal I/O."""
    found = []
    nodes = list(ast.walk(ast.parse(text)))
    # Without this import, `random` is a generator passed in by the caller.
    imported = any(
        name.name == 'random'
        for node in nodes
        if isinstance(node, ast.Import)
        for name in node.names
    )
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and node.module == 'random':
            found += [f'{node.lineno}: {name.name}' for name in node.names if name.name != 'Random']
        elif (
            imported
            and isinstance(node, ast.Attribute)
            and isinstance(node.value, ast.Name)
            and node.value.id == 'random'
            and node.attr != 'Random'
        ):
            found.append(f'{node.lineno}: random.{node.attr}')
        elif isinstance(node, ast.Call) and isinstance(node.func, ast.Name):
            if node.func.id in {'open', 'input', 'print'}:
                found.append(f'{node.lineno}: {node.func.id}()')
            # An unseeded generator is seeded by the operating system.
            if node.func.id == 'Random' and not node.args:
                found.append(f'{node.lineno}: Random()')
    return found


def test_protocols_use_no_global_random_or_file_io() -> None:
    found = [
        f'{path.relative_to(ROOT)}:{use}'
        for path, text in sources().items()
        if PROTOCOL.match(inner(path))
        for use in world_access(text)
    ]
    assert not found, '\n'.join(found)


@pytest.mark.parametrize(
    'line',
    ['import random\nrandom.shuffle(x)', 'from random import choice', 'open("x")', 'Random()'],
)
def test_purity_check_detects_io_and_global_random(line: str) -> None:
    assert world_access(line)


@pytest.mark.slow
def test_non_ros_modules_import_without_ros() -> None:
    names = [name_of(path) for path in sources() if not WITH_ROS.match(inner(path))]
    program = f"""
import importlib, sys
for name in {sorted(ROS | {f'{PACKAGE}.{part}' for part in GENERATED})!r}:
    sys.modules[name] = None  # importing it raises ImportError
for name in {names!r}:
    importlib.import_module(name)
"""
    result = subprocess.run(
        [sys.executable, '-c', program], capture_output=True, text=True, cwd='/'
    )
    assert result.returncode == 0, result.stderr


def test_every_example_can_be_run_as_an_executable() -> None:
    for path in (SOURCE / 'examples').glob('[a-z]*.py'):
        functions = {
            node.name
            for node in ast.parse(path.read_text()).body
            if isinstance(node, ast.FunctionDef)
        }
        assert 'main' in functions, f'CMake installs an executable that calls main() of {path}'
