"""A lazy interface package behaves like the generated one, and imports only what is named."""

from __future__ import annotations

from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
import sys

import pytest

from swarm_consensus.core.ros.patches import interface_imports
from swarm_consensus.core.ros.patches.interface_imports import import_types_on_use, lazy_package


@pytest.fixture
def generated(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Create the package `toy_msgs.msg`, and return its `__init__.py`."""
    folder = tmp_path / 'toy_msgs' / 'msg'
    folder.mkdir(parents=True)
    (folder.parent / '__init__.py').touch()
    for name in ('One', 'Two'):
        (folder / f'_{name.lower()}.py').write_text(f'class {name}: ...')
        with (folder / '__init__.py').open('a') as file:
            file.write(f'from toy_msgs.msg._{name.lower()} import {name}  # noqa: F401\n')
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(interface_imports, 'PACKAGES', ('toy_msgs.msg', 'missing_msgs.msg'))
    yield folder / '__init__.py'
    for name in [name for name in sys.modules if name.startswith('toy_msgs')]:
        del sys.modules[name]


def test_interface_type_is_imported_on_first_access(generated: Path) -> None:
    import_types_on_use()
    package = import_module('toy_msgs').msg
    assert package.One is import_module('toy_msgs.msg._one').One
    assert {'One', 'Two'} <= set(dir(package))
    assert 'toy_msgs.msg._two' not in sys.modules
    with pytest.raises(AttributeError, match=r"'toy_msgs\.msg' has no attribute 'Three'"):
        package.Three  # noqa: B018


def test_interface_package_with_custom_code_is_imported_eagerly(generated: Path) -> None:
    generated.write_text(generated.read_text() + 'Alias = One\n')
    import_types_on_use()
    package = import_module('toy_msgs.msg')
    assert package.Alias is package.One


def test_already_imported_interface_package_is_not_replaced(generated: Path) -> None:
    package = import_module('toy_msgs.msg')
    import_types_on_use()
    assert sys.modules['toy_msgs.msg'] is package


@pytest.mark.parametrize('name', ['swarm_consensus.msg', 'swarm_consensus.srv', 'std_msgs.msg'])
def test_lazy_interface_packages_match_generated_ones(name: str) -> None:
    usual, lazy = import_module(name), lazy_package(name)
    assert lazy is not None
    assert set(lazy.__all__) == {each for each in dir(usual) if each[0].isupper()}
    assert all(getattr(lazy, each) is getattr(usual, each) for each in lazy.__all__)
