"""Lists what the tests pass to a helper, so that `make test` sees a gap among the slower tests."""

from __future__ import annotations

import ast
from collections.abc import Callable
from pathlib import Path
import re

TESTS = Path(__file__).parents[2]
_IRREGULAR_MARK = re.compile(r'pytest\.mark\.(soak|download|skip|xfail)\b')


def passed_to(helper: Callable[..., object], directory: Path = TESTS) -> set[str]:
    """Return the literal arguments of a helper's calls, except in tests that CI leaves out."""
    texts = (file.read_text() for file in directory.rglob('test_*.py'))
    return {
        argument.value
        for text in texts
        if f'{helper.__name__}(' in text
        for function in regular_functions(ast.parse(text))
        for call in ast.walk(function)
        if isinstance(call, ast.Call) and getattr(call.func, 'id', '') == helper.__name__
        for argument in call.args
        if isinstance(argument, ast.Constant)
    }


def regular_functions(module: ast.Module) -> list[ast.FunctionDef]:
    """Return the functions of a test file, except the tests that CI never runs."""
    for node in module.body:
        is_mark = isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == 'pytestmark'
        if is_mark and _IRREGULAR_MARK.search(ast.unparse(node)):
            return []
    return [
        node
        for node in module.body
        if isinstance(node, ast.FunctionDef)
        and not any(_IRREGULAR_MARK.match(ast.unparse(mark)) for mark in node.decorator_list)
    ]
