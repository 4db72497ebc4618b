"""Tests of parsing user-entered quantities and times."""

from __future__ import annotations

from datetime import datetime
from decimal import Decimal
import random

import pytest

from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.base.quantities import read_quantity, read_time
from swarm_consensus.core.settings.scalars import read_value
from swarm_consensus.core.settings.yaml_tree import Text

NOON = datetime(2026, 5, 2, 12).timestamp()


@pytest.mark.parametrize(
    ('text', 'unit', 'amount'),
    [
        *(('7 d', 's', '604800'), ('10m', 's', '600'), ('2 Hours', 's', '7200')),
        *(('1h30min', 's', '5400'), ('1 h 30 min', 's', '5400'), ('1:30:05', 's', '5405')),
        *(('0.3 s', 'ms', '300'), ('50 \u00b5s', 'ms', '0.05'), ('1e3', 's', '1000')),
        *(('2 GB', 'bytes', '2e9'), ('2gb', 'bytes', '2e9'), ('1.5 GiB', 'bytes', '1610612736')),
        *(('10m', 'm', '10'), ('-35 cm', 'm', '-0.35'), ('2 m/s', 'm/s', '2')),
    ],
)
def test_a_quantity_is_converted_exactly(text: str, unit: str, amount: str) -> None:
    assert read_quantity(text, unit) == Decimal(amount)


@pytest.mark.parametrize(
    ('text', 'unit', 'hint'),
    [
        ('07:00', 's', 'may be 7h0min or 7min0s'),
        ('1h30', 's', '30 has no unit'),
        ('1s2h', 's', 'smaller than the one before'),
        ('3 M', 's', 'minutes or months'),
        ('3 months', 's', 'write days'),
        ('2G', 'bytes', 'write GB .* or GiB'),
        ('2 Gb', 'bytes', 'write GB .* or GiB'),
        ('2 PB', 'bytes', r'where none is written\)$'),
        ('5 ns', 's', r'where none is written\)$'),
    ],
)
def test_quantity_hint_never_suggests_different_amount(text: str, unit: str, hint: str) -> None:
    with pytest.raises(ValueError, match=hint):
        read_quantity(text, unit)


def test_swarm_yaml_parses_quantities_with_units() -> None:
    def read(default: float, unit: str, text: str) -> object:
        return read_value(Parameter('x', default, '', unit), Text(text, False, False, 1), 'x')

    assert read(0, 'bytes', '2 GB') == 2_000_000_000
    assert read(0, 'bytes', '1.500 kB') == 1500
    assert read(0.0, 's', '1h30min') == 5400.0


@pytest.mark.parametrize(
    ('text', 'expected'),
    [
        *(('90s', NOON - 90), ('1.5 min', NOON - 90), ('2 hours ago', NOON - 7200)),
        ('07:00', datetime(2026, 5, 2, 7).timestamp()),
        ('22:00:30', datetime(2026, 5, 1, 22, 0, 30).timestamp()),
        ('2026-05-01T12:00', datetime(2026, 5, 1, 12).timestamp()),
        ('1777636800.5', 1777636800.5),
    ],
)
def test_time_strings_are_parsed(text: str, expected: float) -> None:
    assert read_time(text, NOON) == expected


def test_end_time_of_day_is_resolved_after_start_time() -> None:
    since = read_time('07:00', NOON)
    assert read_time('18:00', NOON, since) == datetime(2026, 5, 2, 18).timestamp()
    assert read_time('11:00', NOON, since) == datetime(2026, 5, 2, 11).timestamp()


def test_time_before_1970_is_clamped_to_small_positive_value() -> None:
    assert 0 < read_time('100 years', NOON) < 1


@pytest.mark.parametrize('text', ['', '10', '10 ago', '-5min', 'noon', '25:00'])
def test_invalid_time_error_gives_examples(text: str) -> None:
    with pytest.raises(ValueError, match='such as 10min'):
        read_time(text, NOON)


def test_epoch_milliseconds_are_rejected() -> None:
    with pytest.raises(ValueError, match='not milliseconds'):
        read_time('1777636800000', NOON)


def test_read_time_raises_only_value_error() -> None:
    rng = random.Random(1)
    parts = [*'0179.:-+_ eEmMhdG%\u0663\0', 'min', 'iB', ' ago', '9' * 12, '2026-05-01']
    for _ in range(5000):
        text = ''.join(rng.choices(parts, k=rng.randint(1, 6)))
        try:
            assert 0 < read_time(text, NOON) < 2**31, text
        except ValueError as error:
            assert text in str(error)
