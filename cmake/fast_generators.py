"""
Runs a generator of ROS interfaces several times faster, with the same output.

The generators spend most of their time on two things: each of them parses every interface with an
Earley parser, and EmPy scans each template again for every message. CMake runs them through this
file (fast_generators.cmake), which replaces both. If the installed grammar or EmPy is not as
expected here, the generator runs unchanged. test/package/test_fast_generators.py compares the
results.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
import gc
import re
import runpy
import sys
from types import CodeType
from typing import Any

import em
import lark
from rosidl_parser import parser

# These rules read a number digit by digit, which is ambiguous for an LALR parser.
_DIGIT_RULES = (
    re.compile(r'^decimal_literal: DIGIT\s+\| "1"\.\."9" DIGIT\+$', re.MULTILINE),
    re.compile(r'^octal_literal: "0" "0"\.\."7"\+$', re.MULTILINE),
)
_NUMBER_RULES = (
    r'decimal_literal: /(0|[1-9][0-9]*)(?![0-9A-Za-z.])/',
    r'octal_literal: /0[0-7]+(?![0-9A-Za-z.])/',
)


def fast_parser(standard: Callable[[str], lark.Tree]) -> Callable[[str], lark.Tree]:
    """Return a function that parses IDL with LALR, and with `standard` if that fails."""
    grammar = parser.grammar
    for digit_rule, number_rule in zip(_DIGIT_RULES, _NUMBER_RULES, strict=True):
        grammar, replaced = digit_rule.subn(number_rule, grammar)
        if not replaced:
            return standard
    try:
        lalr = lark.Lark(grammar, start='specification', parser='lalr', maybe_placeholders=False)
    except lark.exceptions.GrammarError:
        return standard

    @cache
    def parse(text: str) -> lark.Tree:
        try:
            return lalr.parse(text)
        except lark.exceptions.UnexpectedInput:
            return standard(text)

    return parse


@cache
def _compiled(source: str, mode: str) -> CodeType:
    return compile(source, '<string>', mode, dont_inherit=True)


def cache_templates() -> None:
    """Make EmPy 4 scan each template and compile each piece of its Python code only once."""
    if not em.__version__.startswith('4.'):
        return
    standard = em.Interpreter.string
    tokens_of: dict[str, list[Any]] = {}

    def string(interpreter: Any, template: str, locals: Any = None) -> None:
        if template not in tokens_of:
            context = interpreter.getContext()
            scanner = em.Scanner(interpreter.config, context, interpreter.currents, template)
            try:
                tokens_of[template] = list(iter(scanner.one, None))
            except em.TransientParseError:
                # The template ends inside markup. EmPy completes it, or reports the error.
                standard(interpreter, template, locals)
                return
        for token in tokens_of[template]:
            token.run(interpreter, locals)

    def evaluate(source: str, *namespaces: Any) -> Any:
        return eval(_compiled(source.lstrip(' \t'), 'eval'), *namespaces)  # noqa: S307

    def execute(source: str, *namespaces: Any) -> None:
        exec(_compiled(source, 'exec'), *namespaces)

    em.Interpreter.string = string
    em.evalFunc = evaluate
    em.execFunc = execute


if __name__ == '__main__':
    # The generators create many objects, which would trigger garbage collection constantly.
    gc.set_threshold(100_000)
    parser.get_ast_from_idl_string = fast_parser(parser.get_ast_from_idl_string)
    cache_templates()
    del sys.argv[0]
    runpy.run_path(sys.argv[0], run_name='__main__')
