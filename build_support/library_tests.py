"""
Chooses the test files that exercise code which calls some libraries.

A file is chosen if it imports one of the libraries, or imports from a module of this repository
that does. Longer chains of imports are not followed, since nearly every test loads numpy through
one. They are covered by the tests of the modules at their ends.
"""

from __future__ import annotations

import ast
from collections.abc import Collection
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
# The directories from which tests import.
_SOURCES = (ROOT, ROOT / 'test' / 'support', ROOT / 'tools')
# Only these nodes contain statements; skipping expressions avoids most of the tree.
_BLOCKS = (ast.stmt, ast.ExceptHandler, ast.match_case)


def files_that_use(packages: Collection[str], directory: Path) -> list[Path]:
    """Return the chosen test files below a directory, for libraries with these import names."""
    return [
        test
        for test in sorted(directory.rglob('test_*.py'))
        if any(_imports_any(file, packages) for file in (test, *_imported_files(test)))
    ]


def _imports_any(file: Path, packages: Collection[str]) -> bool:
    return any(name.partition('.')[0] in packages for name in _imported_names(file))


def _imported_files(file: Path) -> list[Path]:
    stems = [root.joinpath(*name.split('.')) for name in _imported_names(file) for root in _SOURCES]
    files = [path for stem in stems for path in (stem.with_suffix('.py'), stem / '__init__.py')]
    return [path for path in files if path.is_file()]


@cache
def _imported_names(file: Path) -> set[str]:
    """Return the names that a file imports, also within functions; some are not modules."""
    names = set()
    nodes: list[ast.AST] = [ast.parse(file.read_text())]
    for node in nodes:
        nodes += [each for each in ast.iter_child_nodes(node) if isinstance(each, _BLOCKS)]
        if isinstance(node, ast.Import):
            names |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom) and node.module:
            names |= {node.module, *(f'{node.module}.{alias.name}' for alias in node.names)}
    return names
