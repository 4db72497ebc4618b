"""
Optimal one-to-one assignment between two sets; elements may stay unmatched.

The total value is maximized with shortest augmenting paths (Jonker and Volgenant, "A shortest
augmenting path algorithm for dense and sparse linear assignment problems", 1987). Pairs without
positive value are removed first, which splits the problem into small independent groups. This
avoids scipy, which would take 50 MB on each robot.
"""

from __future__ import annotations

from collections.abc import Sequence
import math


def assign(pairs: Sequence[tuple[int, int, float]]) -> list[int]:
    """
    Return the pairs with the largest total value.

    :param pairs: unique (row, column, value) triples, where value is the finite gain over leaving
        both unmatched. Pairs with a value of 0 or less are never chosen.
    :returns: sorted indices into `pairs`.
    """
    place_of: dict[int, dict[int, int]] = {}
    rows_of: dict[int, list[int]] = {}
    for place, (row, column, value) in enumerate(pairs):
        if value > 0.0:
            place_of.setdefault(row, {})[column] = place
            rows_of.setdefault(column, []).append(row)
    found = []
    left = set(place_of)
    for first in place_of:
        if first not in left:
            continue
        if len(place_of[first]) == 1:
            ((column, place),) = place_of[first].items()
            if len(rows_of[column]) == 1:
                found.append(place)
                continue
        rows, columns = _group(first, place_of, rows_of)
        left.difference_update(rows)
        # Usually each row prefers a different column, which is already optimal.
        wanted = [max(place_of[row].values(), key=lambda place: pairs[place][2]) for row in rows]
        if len({pairs[place][1] for place in wanted}) == len(rows):
            found += wanted
            continue
        # Missing pairs cost 0, so assigning one is the same as leaving the row unmatched.
        size = max(len(rows), len(columns))
        costs = [[0.0] * size for _ in range(size)]
        for line, row in zip(costs, rows, strict=False):
            for number, column in enumerate(columns):
                if column in place_of[row]:
                    line[number] = -pairs[place_of[row][column]][2]
        for row, number in zip(rows, _cheapest(costs), strict=False):
            if number < len(columns) and columns[number] in place_of[row]:
                found.append(place_of[row][columns[number]])
    return sorted(found)


def _group(
    first: int, place_of: dict[int, dict[int, int]], rows_of: dict[int, list[int]]
) -> tuple[list[int], list[int]]:
    """Return the rows and columns that are connected to a row through pairs."""
    rows, columns, new = {first}, set[int](), [first]
    while new:
        for column in place_of[new.pop()]:
            if column not in columns:
                columns.add(column)
                new += [row for row in rows_of[column] if row not in rows]
                rows.update(rows_of[column])
    return sorted(rows), sorted(columns)


def _cheapest(costs: Sequence[Sequence[float]]) -> list[int]:
    """Return each row's column in the minimum-cost assignment of a square matrix."""
    size = len(costs)
    row_price, column_price = [0.0] * size, [0.0] * size
    row_of = [-1] * size
    for new in range(size):
        # Dijkstra search for the cheapest path from the new row to a free column.
        distance = [math.inf] * size
        before = [-1] * size
        done = [False] * size
        row, column, reached = new, -1, 0.0
        while True:
            nearest, best = -1, math.inf
            line, price = costs[row], row_price[row]
            for each in range(size):
                if done[each]:
                    continue
                through = reached + line[each] - price - column_price[each]
                if through < distance[each]:
                    distance[each], before[each] = through, column
                if distance[each] < best:
                    nearest, best = each, distance[each]
                elif distance[each] == best and row_of[each] < 0 <= row_of[nearest]:
                    # A free column ends the search. Otherwise equal costs would take cubic time.
                    nearest = each
            column, reached = nearest, best
            done[column] = True
            if row_of[column] < 0:
                break
            row = row_of[column]
        row_price[new] += reached
        for each in range(size):
            if done[each] and each != column:
                row_price[row_of[each]] += reached - distance[each]
                column_price[each] -= reached - distance[each]
        while column >= 0:
            previous = before[column]
            row_of[column] = new if previous < 0 else row_of[previous]
            column = previous
    column_of = [0] * size
    for column, row in enumerate(row_of):
        column_of[row] = column
    return column_of
