"""The warning about a subject that treats the mistakes of models as independent by default."""

from __future__ import annotations


def independence_warning(subject: str, *, fusion: str, gossip: str, robots: int) -> str:
    """Return the warning for a subject that models feed and that lacks `correlation`, or ''."""
    # The other rules, and the mean that robust gossip takes, gain no confidence from equal beliefs.
    if fusion != 'log_linear' or gossip == 'robust' or robots < 2:
        return ''
    return (
        f'subjects.{subject} has no `correlation`, so its confidence is too high if the models '
        'share their mistakes; set `correlation: 0.9`, measure it with `swarm calibrate`, or set '
        '`correlation: 0` if their errors are independent'
    )
