"""Tests that the assignment is as good as scipy's and omits pairs with no positive value."""

from __future__ import annotations

from random import Random

import numpy as np
from scipy.optimize import linear_sum_assignment
from swarm_testing.seeds import seeds

from swarm_consensus.features.objects.perception.assignment import assign


@seeds(400, groups=1)
def test_assignment_is_optimal(seed: int) -> None:
    random = Random(seed)
    rows, columns, share = random.randint(1, 9), random.randint(1, 9), random.random()
    pairs = [
        (row, column, random.choice([random.uniform(-2.0, 10.0), float(random.randint(-1, 3))]))
        for row in range(rows)
        for column in range(columns)
        if random.random() < share
    ]
    worth = np.zeros((rows, columns))
    for row, column, value in pairs:
        worth[row, column] = max(value, 0.0)
    found = [pairs[place] for place in assign(pairs)]
    assert all(value > 0.0 for _, _, value in found)
    assert len({row for row, _, _ in found}) == len(found) == len({each for _, each, _ in found})
    best = worth[linear_sum_assignment(worth, maximize=True)].sum()
    assert abs(sum(value for _, _, value in found) - best) < 1e-9
