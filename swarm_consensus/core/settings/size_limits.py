"""Limits on the size of input, and the message for input that exceeds one."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.settings.consensus import ConsensusSettings


class SizeLimit(NamedTuple):
    """
    The largest size of some input.

    :param advice: what to do instead, if there is an alternative.
    :param described: replaces the number in messages, if the limit is a setting.
    """

    maximum: int
    unit: str = 'bytes'
    advice: str = ''
    described: str = ''

    def exceeded(self, what: str, size: int | None) -> str:
        """
        Return the message for input that is too large.

        :param size: None if the input was not read to its end.
        """
        amount = f'more than {self.maximum:,}' if size is None else f'{size:,}'
        limit = self.described or f'{self.maximum:,}'
        advice = f'; {self.advice}' if self.advice else ''
        return f'{what} has {amount} {self.unit}, and the limit is {limit}{advice}'


def setting_limit(parameters: Iterable[Parameter], name: str) -> SizeLimit:
    """Return the largest value that a setting can have as a limit."""
    parameter = next(each for each in parameters if each.name == name)
    assert isinstance(parameter.maximum, int)
    described = f'{name} ({parameter.default:,} by default, at most {parameter.maximum:,})'
    return SizeLimit(parameter.maximum, described=described)


VALUE = setting_limit(ConsensusSettings.parameters(), 'value_bytes_max')
