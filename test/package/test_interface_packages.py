"""The generated interface packages are wire-compatible with a ROS 2 installation."""

from __future__ import annotations

import importlib.util
import json
from pathlib import Path
import re
from types import ModuleType

from catkin_pkg.package import parse_package
import pytest

ROOT = Path(__file__).resolve().parents[2]
NAMES = sorted(path.stem for path in (ROOT / 'build_support' / 'interfaces').glob('*.txt'))

# Type hashes from a build of the official packages. A hash covers the names, types and order of all
# fields, including nested messages.
OFFICIAL_HASHES = {
    'nav2_msgs/action/NavigateToPose': (
        'a56dba8a3234a1215e610180dc703ae25bbf406dded8b54887891c9732857eab'
    ),
    'nav2_msgs/srv/ClearEntireCostmap': (
        '553f54f9cadab44553fdf5627433fcb6701f71c1fc2eb55a7b4a004fdeeab952'
    ),
    'tf2_msgs/msg/TFMessage': 'e369d0f05a23ae52508854b66f6aa0437f3449d652e8cbf22d5abe85d020f087',
    'vision_msgs/msg/Detection2DArray': (
        '214274120007f4a683866481336b70310268cfa107aebe9d594a6acf75bda968'
    ),
    'vision_msgs/msg/Detection3D': (
        'ddd703be132ab0b69d33121f1bb034132bfbb3b0ac5f9fb1516005ba1c8a265b'
    ),
    'vision_msgs/msg/LabelInfo': (
        '3d37df4015cdf660cc851c51897f2acd957e1ca6205ba0a99aebffb9406b0783'
    ),
}


@pytest.fixture(scope='module')
def lists() -> ModuleType:
    """Load build_support/interface_packages.py, which is not part of any package."""
    path = ROOT / 'build_support' / 'interface_packages.py'
    spec = importlib.util.spec_from_file_location('interface_packages', path)
    assert spec is not None and spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def share(name: str) -> Path:
    """Find the installed package, generated or official."""
    spec = importlib.util.find_spec(name)
    assert spec is not None and spec.origin is not None
    # <prefix>/lib/python3.x/site-packages/<name>/__init__.py
    return Path(spec.origin).parents[4] / 'share' / name


def fields(text: str, package: str) -> list[str]:
    """Return the fields and constants without comments or the package's own prefix."""
    lines = (' '.join(line.partition('#')[0].split()) for line in text.splitlines())
    return [re.sub(rf'^{package}/', '', line).replace(' = ', '=') for line in lines if line]


@pytest.mark.parametrize('name', NAMES)
def test_generated_message_fields_match_the_official_package(lists: ModuleType, name: str) -> None:
    installed = share(name)
    if 'swarm_consensus' in parse_package(str(installed / 'package.xml')).maintainers[0].name:
        pytest.skip(f'{name} is not installed, only what was generated from the list')
    _, files = lists.read(name)
    for path, text in files.items():
        ours, official = fields(text, name), fields((installed / path).read_text(), name)
        if path.endswith('DockRobot.action'):
            # The list says why it omits this constant of the feedback.
            ours.insert(ours.index('uint16 NAV_TO_STAGING_POSE=1'), 'uint16 NONE=0')
        assert ours == official, path


@pytest.mark.parametrize('message', OFFICIAL_HASHES)
def test_type_hashes_are_the_official_ones(message: str) -> None:
    package, _, path = message.partition('/')
    described = json.loads((share(package) / f'{path}.json').read_text())
    hashes = {each['type_name']: each['hash_string'] for each in described['type_hashes']}
    assert hashes[message] == f'RIHS01_{OFFICIAL_HASHES[message]}'


def test_generated_interface_packages_are_exec_dependencies() -> None:
    package = parse_package(str(ROOT / 'package.xml'))
    assert set(NAMES) <= {each.name for each in package.exec_depends}
