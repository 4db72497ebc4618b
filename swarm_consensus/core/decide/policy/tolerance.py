"""Number and kind of faulty robots that the agreed level tolerates."""

from __future__ import annotations

from swarm_consensus.core.base.values import value

ROBOTS_MAX = 256


@value
class Tolerance:
    """
    Fault tolerance of the agreed level.

    :param lies: whether faulty robots may behave arbitrarily; otherwise they only crash.
    :param faults: maximum number of faulty robots.
    """

    lies: bool
    faults: int


def tolerable_faults(robots: int, lies: bool) -> int:
    """Return how many faulty robots a swarm of this size tolerates."""
    return (robots - 1) // (3 if lies else 2)


def quorum_problem(robots: int, faults: int, lies: bool) -> str:
    """Return why this many faulty robots could break or block an agreement, or ''."""
    if robots < 1 or faults < 0:
        return f'{robots} robots of which {faults} are faulty: invalid swarm size or fault count'
    most = tolerable_faults(robots, lies)
    if faults <= most:
        return ''
    needed = (3 if lies else 2) * faults + 1
    why = (
        f'{faults} {"liar" if faults == 1 else "liars"} among {robots} robots could send '
        'conflicting values to two halves of the others, and both would accept them'
        if lies
        else f'of {robots} robots {robots - faults} are not a majority, so two parts of the swarm '
        'could decide differently'
    )
    return f'{why}; {needed} robots are needed to tolerate {faults}, and {robots} tolerate {most}'


def tolerance(assumption: str, faults_max: int, robots: int, *, has_keys: bool) -> Tolerance:
    """
    Return how many faulty robots the swarm tolerates, and of what kind.

    :param assumption: `byzantine`, `crash`, or `auto`, which is Byzantine if there are keys.
    :param faults_max: number of faulty robots to tolerate; -1 means as many as possible.
    :param robots: size of the swarm.
    :param has_keys: whether the robots have signing keys.
    :raises ValueError: the swarm cannot tolerate that many; the message suggests a fix.
    """
    lies = assumption == 'byzantine' or (assumption == 'auto' and has_keys)
    if problem := swarm_size_problem(robots):
        raise ValueError(problem)
    if faults_max >= 0:
        if problem := tolerance_problem(robots, faults_max, lies):
            raise ValueError(problem)
        return Tolerance(lies, faults_max)
    faults = tolerable_faults(robots, lies)
    # A single robot has no peer to lie to. With more, tolerating 0 liars guarantees nothing.
    if lies and not faults and robots > 1:
        said = '' if assumption == 'byzantine' else ', which means byzantine if the swarm has keys'
        raise ValueError(
            f'agreed_faults is {assumption}{said}, but {robots} robots cannot tolerate one that '
            'lies: with n = 3f robots or fewer, f liars can send conflicting values to the two '
            'halves of the others. Use at least 4 robots, or write `agreed_faults: crash` if no '
            'robot can lie'
        )
    return Tolerance(lies, faults)


def tolerance_problem(robots: int, faults: int, lies: bool) -> str:
    """Return why a swarm cannot tolerate this many faults and the fix, or '' if it can."""
    if problem := quorum_problem(robots, faults, lies):
        instead = 'add robots, or lower agreed_faults_max'
        if lies and faults <= tolerable_faults(robots, False):
            instead += ', or write `agreed_faults: crash` if no robot can lie'
        return f'agreed_faults_max is {faults}, but {problem}: {instead}'
    return ''


def swarm_size_problem(robots: int) -> str:
    """Return why a swarm is too large for the agreed level, or '' if it is not."""
    if robots <= ROBOTS_MAX:
        return ''
    return f'the level agreed supports {ROBOTS_MAX} robots, but the swarm has {robots}'
