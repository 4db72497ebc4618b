"""The argument parser shared by all verbs, and argument types with units."""

from __future__ import annotations

import argparse
from collections.abc import Callable
from datetime import datetime
import os
from pathlib import Path
import re
from typing import Any

from swarm_consensus.core.base.quantities import read_quantity


class Parser(argparse.ArgumentParser):
    """Parser that treats `-3.5,4`, `-1e3` and `-2m` as values, as do its subparsers."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        # This is the rule of Python 3.14. Earlier versions accept only plain negative numbers.
        self._negative_number_matcher = re.compile(r'-\.?\d')
        # Python 3.14 colours the help, and `escaped_output` would show the codes as text.
        self.color = False
        # An argument without a type is text.
        self.register('type', None, _utf8_text)
        self.register('type', Path, lambda text: Path(file_name(text)))


def _utf8_text(text: str) -> str:
    # Python reads bytes that are not UTF-8 as surrogates.
    if re.search('[\ud800-\udfff]', text):
        raise argparse.ArgumentTypeError(
            f'{text!r} is not valid UTF-8; check the encoding of the terminal or script'
        )
    return text


def file_name(text: str) -> str:
    """Return a path. Unlike text, it may have bytes that are not UTF-8."""
    # The shell does not expand `~` in `--option=~/file`.
    return os.path.expanduser(text)


def quantity(unit: str) -> Callable[[str], float]:
    """Return an argument type for a number with an optional unit, converted to `unit`."""

    def read(text: str) -> float:
        try:
            # This also accepts `inf`. Each verb checks its own range.
            return float(text)
        except ValueError:
            return _parse_with_unit(text, unit)

    return read


def _parse_with_unit(text: str, unit: str) -> float:
    try:
        amount = read_quantity(text, unit)
    except ValueError as error:
        raise argparse.ArgumentTypeError(f'the value is "{text}", {error}') from None
    if amount is None:
        raise argparse.ArgumentTypeError(
            f'"{text}" is not a number; write it like 1.5 or 1.5{unit}'
        )
    return float(amount)


seconds = quantity('s')
metres = quantity('m')


def date_time(text: str) -> datetime:
    """Parse a time such as `2026-01-05T06:00`; without an offset, it is local time."""
    try:
        time = datetime.fromisoformat(text)
        return time if time.tzinfo else time.astimezone()
    except (ValueError, OverflowError):
        raise argparse.ArgumentTypeError(
            f'"{text}" is not a time; write it like 2026-01-05T06:00 or 2026-01-05T06:00+01:00'
        ) from None


def place_or_name(text: str) -> str | tuple[float, float]:
    """Parse a position such as `3,4` or `(3 m, 40 cm)`; return other text unchanged."""
    x, comma, y = text.strip().removeprefix('(').removesuffix(')').partition(',')
    try:
        return (metres(x), metres(y)) if comma else text
    except argparse.ArgumentTypeError:
        return text
