"""
Tests of whether a graph is robust enough to outvote Byzantine robots (LeBlanc, Zhang, Koutsoukos
and Sundaram, 2013, section III).

A set of robots is *r-reachable* if one of them hears r robots outside the set. A graph is
*r-robust* if, of any two disjoint sets, one is r-reachable. In a (2f + 1)-robust graph, honest
robots that trim f values on each side agree (robust.py), whatever f other robots send.

The exact test takes exponential time, so larger graphs are checked only with sufficient conditions.
There are no false positives, but there may be false negatives.

A Byzantine robot can claim to hear robots that it does not. This is harmless: trimming depends only
on sets of honest robots, whose reachability follows from their own reports.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

EXACT_MAX = 16
# Maximum number of seed robots from which a robust core is grown.
_SEEDS_MAX = 64
# Lookup table of set-bit counts; each additional bit doubles its size.
_POPCOUNT = np.zeros(1, dtype=np.int8)
for _ in range(EXACT_MAX):
    _POPCOUNT = np.concatenate((_POPCOUNT, _POPCOUNT + 1), dtype=np.int8)

Hears = Sequence[int]


def is_robust(hears: Hears, r: int) -> bool:
    """
    Return whether a graph is provably r-robust; exact for up to EXACT_MAX robots.

    :param hears: for each robot, the mask of robots that it hears, by index in this list; its own
        bit is ignored.
    :param r: required robustness, at least 1.
    """
    robots = len(hears)
    masks = [mask & ~(1 << place) for place, mask in enumerate(hears)]
    if r > -(-robots // 2):
        # No graph is more than ceil(n / 2)-robust.
        return False
    if robots <= EXACT_MAX:
        return _exactly(masks, r)
    return _by_degree(masks, r) or _by_growth(masks, r) or _by_spectrum(masks, r)


def _exactly(masks: Hears, r: int) -> bool:
    """Check all pairs of sets exactly, using the sets that are not r-reachable."""
    robots = len(masks)
    everybody = (1 << robots) - 1
    sets = np.arange(1 << robots, dtype=np.int64)
    reachable: NDArray[np.bool_] = np.zeros(1 << robots, dtype=np.bool_)
    for place, mask in enumerate(masks):
        inside = (sets >> place) & 1 == 1
        reachable |= inside & (_POPCOUNT[mask & ~sets & everybody] >= r)
    reachable[0] = True
    # For each set, whether it has a subset that is not r-reachable.
    within = ~reachable
    for place in range(robots):
        halves = within.reshape(-1, 2, 1 << place)
        halves[:, 1] |= halves[:, 0]
    return not bool(np.any(~reachable & within[everybody ^ sets]))


def _by_degree(masks: Hears, r: int) -> bool:
    """
    Check the sufficient condition on the minimum degree.

    One of two disjoint sets has at most n/2 robots, so each of its members hears degree - (n/2 - 1)
    outside it.
    """
    least = min(mask.bit_count() for mask in masks)
    return least - len(masks) // 2 + 1 >= r


def _by_growth(masks: Hears, r: int) -> bool:
    """
    Try to grow a robust core to all robots (the construction of LeBlanc et al.).

    A clique of 2r - 1 robots is r-robust, and stays so when a robot that hears r members is added.
    """
    mutual = _mutual(masks)
    order = sorted(range(len(masks)), key=lambda place: -mutual[place].bit_count())
    everybody = (1 << len(masks)) - 1
    tried = 0
    for seed in order[:_SEEDS_MAX]:
        if tried >> seed & 1:
            continue
        core = _clique(mutual, seed, 2 * r - 1)
        if core is None:
            continue
        tried |= core
        grown = True
        while grown and core != everybody:
            grown = False
            left = everybody & ~core
            while left:
                lowest = left & -left
                left ^= lowest
                if (masks[lowest.bit_length() - 1] & core).bit_count() >= r:
                    core |= lowest
                    grown = True
        if core == everybody:
            return True
        tried |= core
    return False


def _clique(mutual: Hears, seed: int, size: int) -> int | None:
    """Return the mask of a clique containing `seed`, or None if none was found."""
    clique = 1 << seed
    clique_size = 1
    candidates = mutual[seed]
    while clique_size < size:
        best = -1
        most = -1
        left = candidates
        while left:
            lowest = left & -left
            left ^= lowest
            place = lowest.bit_length() - 1
            common = (mutual[place] & candidates).bit_count()
            if common > most:
                best = place
                most = common
        if best < 0:
            return None
        clique |= 1 << best
        candidates &= mutual[best]
        clique_size += 1
    return clique


def _by_spectrum(masks: Hears, r: int) -> bool:
    """
    Check the algebraic connectivity of the graph of mutual links.

    At least lambda_2 |S| / 2 edges leave a set S of up to half the robots, so one member hears
    lambda_2 / 2 outside it (Shahrivar, Pirani and Sundaram, 2017).
    """
    robots = len(masks)
    mutual = _mutual(masks)
    rows = [[mask >> place & 1 for place in range(robots)] for mask in mutual]
    edges = np.array(rows, dtype=np.float64)
    laplacian = np.diag(edges.sum(axis=1)) - edges
    second = float(np.linalg.eigvalsh(laplacian)[1])
    # Subtract a margin, so that floating-point error cannot cause a false positive.
    return second / 2.0 - 1e-6 * robots > r - 1


def _mutual(masks: Hears) -> list[int]:
    """Return the masks restricted to mutual links."""
    return [
        sum(
            1 << other
            for other in range(len(masks))
            if mask >> other & 1 and masks[other] >> place & 1
        )
        for place, mask in enumerate(masks)
    ]
