"""The warning about a subject that treats the mistakes of models as independent by default."""

from __future__ import annotations


def independence_warning(
    subject: str, *, fusion: str, gossip: str, robots: int, has_numbers: bool
) -> str:
    """Return the warning for a subject that models feed and that lacks `correlation`, or ''."""
    if has_numbers and fusion != 'linear' and robots > 1:
        return (
            f'subjects.{subject} has no `correlation`, so its intervals are too narrow if the '
            'robots share errors, such as those of a model or a map; set the shared part of the '
            'variance, or `correlation: 0` if their errors are independent'
        )
    # The other rules, and the mean that robust gossip takes, gain no confidence from equal beliefs.
    if fusion != 'log_linear' or gossip == 'robust' or robots < 2:
        return ''
    return (
        f'subjects.{subject} has no `correlation`, so its confidence is too high if the models '
        'share their mistakes; set `correlation: 0.9`, measure it with `swarm calibrate`, or set '
        '`correlation: 0` if their errors are independent'
    )
