"""The imports of a module, read from its source."""

from __future__ import annotations

import ast
from functools import cache

# Only these nodes contain statements; skipping expressions avoids most of the tree.
_BLOCKS = (ast.stmt, ast.ExceptHandler, ast.match_case)


@cache
def import_statements(text: str) -> list[ast.Import | ast.ImportFrom]:
    """Return all import statements, including local and TYPE_CHECKING imports."""
    nodes: list[ast.AST] = [ast.parse(text)]
    for node in nodes:
        nodes += [each for each in ast.iter_child_nodes(node) if isinstance(each, _BLOCKS)]
    return [node for node in nodes if isinstance(node, ast.Import | ast.ImportFrom)]
