"""
Converts text from the file to a parameter's declared type, unit and range.

A number may include a unit (`50 ms` for a parameter in seconds); see `quantities`. `value_check`
then validates the value, with the same messages as a node.
"""

from __future__ import annotations

from dataclasses import replace
from decimal import Decimal
import re

from swarm_consensus.core.base.parameter import Parameter, Value
from swarm_consensus.core.base.quantities import read_quantity
from swarm_consensus.core.settings.value_check import check_value, describe_type, element_type
from swarm_consensus.core.settings.yaml_tree import Fields, Text, Tree, YamlList

# Matches numbers that could be an integer with thousands separators or a decimal fraction.
_GROUPED = re.compile(r'([+-]?\d{1,3}(?:\.\d{3})+)\s*([A-Za-z%/]*)')
_MARKED = re.compile(r"[+-]?\d+([.,'\u2019 ]\d+)+\s*[A-Za-z%/]*")
_WITH_UNIT = re.compile(r'[+-]?[\d.].*[A-Za-z%]')
_WORDS = {'true': True, 'yes': True, 'on': True, 'false': False, 'no': False, 'off': False}


def read_value(parameter: Parameter, tree: Tree, path: str) -> Value:
    """
    Return the value of a parameter.

    :param path: path in the file, used in errors instead of the parameter name.
    :raises ValueError: the value is invalid; the message says what is allowed.
    """
    named = replace(parameter, name=path)
    if isinstance(parameter.default, list):
        element = replace(parameter, default=_example(element_type(parameter)))
        if parameter.may_be_single and isinstance(tree, Text):
            return check_value(named, [read_value(element, tree, path)])
        if not isinstance(tree, YamlList):
            raise ValueError(
                f'{path} is {_describe_kind(tree)}, but must be {describe_type(named)}'
            )
        # Check elements individually, so that errors include the list index.
        values = [
            read_value(element, item, f'{path}[{number}]') for number, item in enumerate(tree.items)
        ]
        if not values and parameter.default:
            raise ValueError(f'{path} is empty, but must name at least one')
        return check_value(named, values)
    if not isinstance(tree, Text):
        raise ValueError(f'{path} is {_describe_kind(tree)}, but must be {describe_type(named)}')
    if tree.empty:
        raise ValueError(f'{path} has no value; it must be {describe_type(named)}')
    return check_value(named, _convert_text(named, tree))


def _example(kind: type) -> Value:
    value: Value = kind()
    return value


def _convert_text(parameter: Parameter, given: Text) -> object:
    """Convert text to the declared type; invalid text is left for `value_check` to reject."""
    wanted = type(parameter.default)
    if wanted is str:
        return given.text
    if given.quoted and not _WITH_UNIT.fullmatch(given.text.strip()):
        raise ValueError(
            f'{parameter.name} is the text "{given.text}", but must be '
            f'{describe_type(parameter)}; write it without quotes'
        )
    if wanted is bool:
        return _WORDS.get(given.text.lower(), given.text)
    number = _parse_number(parameter, given.text.strip())
    if number is None:
        if _MARKED.fullmatch(given.text.strip()):
            raise ValueError(
                f'{parameter.name} is "{given.text}"; write numbers without thousands separators, '
                'and with a decimal point'
            )
        return given.text
    if wanted is float:
        return float(number)
    return int(number) if number == number.to_integral_value() else float(number)


def _parse_number(parameter: Parameter, text: str) -> Decimal | None:
    """Parse a number and convert it to the parameter's unit."""
    try:
        number = read_quantity(text, parameter.unit)
    except ValueError as error:
        raise ValueError(f'{parameter.name} is "{text}", {error}') from None
    grouped = _GROUPED.fullmatch(text) if isinstance(parameter.default, int) else None
    # 40.000 bytes is ambiguous as a whole number; 1.500 kB is a fraction of a larger unit.
    if grouped and (not grouped[2] or (number and number == Decimal(grouped[1]))):
        digits = grouped[1]
        raise ValueError(
            f'{parameter.name} is "{digits}", which may be {digits.partition(".")[0]} or '
            f'{digits.replace(".", "")}; write it without the point'
        )
    return number


def _describe_kind(tree: Tree) -> str:
    if isinstance(tree, YamlList):
        return 'a list'
    if isinstance(tree, Fields):
        return 'a mapping'
    return 'nothing' if tree.empty else f'"{tree.text}"'
