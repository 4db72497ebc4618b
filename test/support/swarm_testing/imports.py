"""The imports of a module, read from its source."""

from __future__ import annotations

import ast
from collections.abc import Iterable
from functools import cache
import re

# Only these nodes contain statements; skipping expressions avoids most of the tree.
_BLOCKS = (ast.stmt, ast.ExceptHandler, ast.match_case)

# The features of robots that work. The others, except for the assistant, do not depend on them.
FLEET = frozenset(
    'charging controls dispatch driving fleet_state missions routes schedules search tasks'.split()
)


@cache
def import_statements(text: str) -> list[ast.Import | ast.ImportFrom]:
    """Return all import statements, including local and TYPE_CHECKING imports."""
    nodes: list[ast.AST] = [ast.parse(text)]
    for node in nodes:
        nodes += [each for each in ast.iter_child_nodes(node) if isinstance(each, _BLOCKS)]
    return [node for node in nodes if isinstance(node, ast.Import | ast.ImportFrom)]


def fleet_runtimes(modules: Iterable[str]) -> set[str]:
    """Return the features of the fleet whose runtime or engine is among the modules."""
    pattern = r'\bfeatures\.fleet\.(\w+)\.(?:runtime|engine)\b'
    return set(re.findall(pattern, ' '.join(modules))) & FLEET
