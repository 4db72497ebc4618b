"""Tests that the assignment is as good as scipy's and omits pairs with no positive value."""

from __future__ import annotations

from random import Random

import numpy as np
from scipy.optimize import linear_sum_assignment
from swarm_testing.seeds import seeds

from swarm_consensus.features.mapping.objects.perception.assignment import _cheapest, assign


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


def test_equal_costs_read_each_row_once() -> None:
    """Duplicate detections have equal costs. A search through all rows stalls the node."""
    reads = []

    class Costs(list):
        def __getitem__(self, row):
            reads.append(row)
            return super().__getitem__(row)

    assert _cheapest(Costs([[-1.5] * 50] * 50)) == list(range(50))
    assert len(reads) == 50
