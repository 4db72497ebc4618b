"""Compares two runs of a site, with and without right of way, and advises what they show."""

from __future__ import annotations

import math

from swarm_consensus.core.base.values import value

# Robots that lose this share of their time with a goal to each other may do better the other way.
JAMMED_SHARE = 0.25

_LOSS = 'only their own sensors keep robots apart, they can jam in doors, and no area can be closed'


@value
class RunFigures:
    """
    The results of one run.

    :param contacts: between robots.
    :param blocked_share: of the time with a goal, what robots have lost to each other.
    """

    right_of_way: bool
    robots: int
    done: int
    failed: int
    contacts: int
    blocked_share: float

    @property
    def invites_comparison(self) -> bool:
        """Whether the robots were so much in each other's way that a second run is worthwhile."""
        return self.robots > 1 and (self.contacts > 0 or self.blocked_share > JAMMED_SHARE)


def comparison_lines(own: RunFigures, other: RunFigures) -> list[str]:
    """Return both results and the advice. `own` is the run with the setting of the user's file."""
    on, off = (own, other) if own.right_of_way else (other, own)
    return [
        f'compared  with right of way:    {_results(on)}',
        f'          without right of way: {_results(off)}',
        _advice(on, off, is_on=own.right_of_way),
    ]


def _results(run: RunFigures) -> str:
    return f'{run.done} done, {run.failed} failed, {run.contacts} contacts between robots'


def _advice(on: RunFigures, off: RunFigures, *, is_on: bool) -> str:
    # Other seeds change a count by up to about its root, and each robot may be about to deliver.
    noise = max(on.robots, math.sqrt(max(on.done, off.done)))
    gain = on.done - off.done
    if on.contacts:
        return (
            'warning   robots touched with right of way; '
            'check site.margin and site.tracking_error against the localization'
        )
    if off.contacts or gain > noise:
        fault = 'touch' if off.contacts else 'block'
        if is_on:
            return f'advice    keep right of way: without it, robots {fault} each other'
        return f'warning   robots {fault} each other; set `site.right_of_way: true`'
    if -gain <= noise:
        return (
            'advice    none: the difference is within the noise of so few tasks; '
            'try more --seconds, or another --seed'
        )
    return (
        f'advice    right of way costs {-gain} of {off.done} tasks here; '
        'more locations or fewer robots shorten the waits\n'
        f'          without it, {_LOSS}'
    )
