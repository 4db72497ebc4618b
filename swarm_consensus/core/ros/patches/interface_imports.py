"""
Limits what the generated ROS interfaces import into the process of a node.

A generated package imports all of its types, at 30 to 120 kB each, and the first use of a type
imports the code generator with its parser and template engine. This module loads no ROS library.
"""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from importlib import import_module
from importlib.util import find_spec, module_from_spec
from pathlib import Path
import re
import sys
from types import ModuleType

from swarm_consensus.core.ros.patches.catalog import LAZY_INTERFACES

# Large packages of which a node uses only some types.
PACKAGES = (
    'swarm_consensus.msg',
    'swarm_consensus.srv',
    'swarm_consensus.action',
    'geometry_msgs.msg',
    'sensor_msgs.msg',
    'std_msgs.msg',
    'vision_msgs.msg',
)
_IMPORT = re.compile(r'from ([\w.]+) import (\w+)(?:\s+#.*)?')
_GENERATOR = 'rosidl_generator_py.generate_py_impl'


def import_types_on_use() -> None:
    """Make each of `PACKAGES` import a type when it is first named, unless it is imported."""
    if not LAZY_INTERFACES.is_enabled:
        return
    for name in PACKAGES:
        parent, _, child = name.partition('.')
        if name not in sys.modules and find_spec(parent) and (package := lazy_package(name)):
            sys.modules[name] = package
            setattr(sys.modules[parent], child, package)


def lazy_package(name: str) -> ModuleType | None:
    """Return a lazy form of a package; None unless its `__init__.py` only imports names."""
    spec = find_spec(name)
    if spec is None or spec.origin is None or not spec.origin.endswith('.py'):
        return None
    modules = {}
    for line in filter(None, Path(spec.origin).read_text(encoding='utf-8').splitlines()):
        if (found := _IMPORT.fullmatch(line)) is None:
            return None
        modules[found[2]] = found[1]
    package = module_from_spec(spec)
    vars(package).update(
        __all__=list(modules),
        __dir__=lambda: list({*vars(package), *modules}),
        __getattr__=partial(_import_type, package, modules),
    )
    return package


def _import_type(package: ModuleType, modules: dict[str, str], name: str) -> object:
    if name not in modules:
        raise AttributeError(f'module {package.__name__!r} has no attribute {name!r}')
    kind = getattr(import_module(modules[name]), name)
    setattr(package, name, kind)
    return kind


def import_type_support_alone() -> None:
    """Import the type support of `rosidl_generator_py`, but not its large code generator."""
    if 'rosidl_generator_py' in sys.modules or not LAZY_INTERFACES.is_enabled:
        return
    # With None in its place, importing a module raises ImportError.
    sys.modules[_GENERATOR] = None  # type: ignore[assignment]
    # If a release requires the generator, the first use of a type imports the package as usual.
    with suppress(ImportError):
        import_module('rosidl_generator_py')
    del sys.modules[_GENERATOR]
