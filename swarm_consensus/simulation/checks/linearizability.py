"""
Linearizability checker: searches for an order of the operations that explains every response.

It follows Wing & Gong, "Testing and verifying concurrent objects" (1993), with the memoization of
Lowe, "Testing for linearizability" (2017): each pair of operation set and resulting state is
visited once. Keys are checked separately, which the locality of linearizability allows (Herlihy &
Wing 1990; Horn & Kroening 2015 for keys of one object).

An operation with an unknown outcome may take effect at any time after its invocation, or never. It
is therefore modelled as never returning, and an order may omit it.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from typing import Generic, Protocol, TypeVar

from swarm_consensus.core.base.values import value

StateT = TypeVar('StateT', bound=Hashable)
InputT = TypeVar('InputT', bound=Hashable)
InputT_contra = TypeVar('InputT_contra', bound=Hashable, contravariant=True)

# Return time of an operation whose outcome is unknown.
NEVER = 1 << 62


@value
class TimedOperation(Generic[InputT]):
    """
    One operation on one object.

    :param name: human-readable name.
    :param invoked: invocation time.
    :param returned: response time; NEVER if there was no response.
    :param call: the request and its response, if any; passed to the model.
    """

    name: str
    invoked: int
    returned: int
    call: InputT

    @property
    def known(self) -> bool:
        """Whether a response arrived."""
        return self.returned < NEVER


class SequentialModel(Protocol[StateT, InputT_contra]):
    """
    The sequential specification of an object.

    An answered operation that leaves one state unchanged must be a read, which changes no state.
    """

    def initial(self) -> StateT:
        """Return the state before the first operation."""

    def apply(self, state: StateT, call: InputT_contra, known: bool) -> StateT | None:
        """
        Return the state after an operation.

        :param known: whether the response in `call` must match; otherwise any response is valid.
        :returns: None if the operation cannot give that response in that state.
        """


@value
class CheckResult:
    """
    The outcome of a check.

    :param linearizable: whether an order was found.
    :param order: names in the longest order that was found.
    :param stuck: names of the candidates for the next operation, none of which fits.
    :param states: number of steps tried.
    """

    linearizable: bool
    order: tuple[str, ...]
    stuck: tuple[str, ...]
    states: int


class SearchTooLong(RuntimeError):
    """The history has too many concurrent operations to check within the step limit."""


def check(
    model: SequentialModel[StateT, InputT],
    history: Iterable[TimedOperation[InputT]],
    steps_max: int = 2_000_000,
) -> CheckResult:
    """
    Check the history of one object.

    :param steps_max: maximum number of search steps.
    :raises SearchTooLong: the search exceeded `steps_max`.
    """
    operations = sorted(history, key=lambda o: (o.invoked, o.returned))
    return _Search(model, operations, steps_max).run()


class _Search(Generic[StateT, InputT]):
    """
    Iterative depth-first search over the operations, numbered by invocation time.

    An operation may come next if it is unplaced and was invoked before any unplaced operation
    returned.
    """

    def __init__(
        self,
        model: SequentialModel[StateT, InputT],
        operations: Sequence[TimedOperation[InputT]],
        steps_max: int,
    ) -> None:
        self._model = model
        self._operations = operations
        self._steps_max = steps_max
        self._steps = 0
        self._known = sum(1 << i for i, o in enumerate(operations) if o.known)
        self._seen: set[tuple[int, StateT]] = set()
        # For each operation with an unknown outcome, the previous identical one. The earlier one
        # can always take its place, so it is placed first.
        self._twins: list[int] = []
        last: dict[InputT, int] = {}
        for index, operation in enumerate(operations):
            twin = -1 if operation.known else last.get(operation.call, -1)
            self._twins.append(twin)
            if not operation.known:
                last[operation.call] = index

    def run(self) -> CheckResult:
        """Run the search; see `check`."""
        apply, operations = self._model.apply, self._operations
        state = self._model.initial()
        placed, order = 0, list[int]()
        best: tuple[int, ...] = ()
        stack = [(placed, state, self._candidates(placed))]
        while stack:
            placed, state, candidates = stack[-1]
            if not self._known & ~placed:
                return self._verdict(True, tuple(order), placed)
            if not candidates:
                stack.pop()
                if order:
                    order.pop()
                continue
            index = candidates.pop()
            operation = operations[index]
            self._count()
            after = apply(state, operation.call, operation.known)
            if after is None:
                continue
            # Placing a no-op with an unknown outcome is equivalent to omitting it.
            if after == state and not operation.known:
                continue
            if after == state:
                # A read that fits here can be moved here in any valid order. Trying the other
                # candidates would only go through all subsets of the concurrent reads.
                candidates.clear()
            now = placed | 1 << index
            if (now, after) in self._seen:
                continue
            self._seen.add((now, after))
            order.append(index)
            if len(order) > len(best):
                best = tuple(order)
            stack.append((now, after, self._candidates(now)))
        return self._verdict(False, best, sum(1 << index for index in best))

    def _count(self) -> None:
        self._steps += 1
        if self._steps > self._steps_max:
            raise SearchTooLong(
                f'{len(self._operations)} operations were not decided in {self._steps_max} steps'
            )

    def _candidates(self, placed: int) -> list[int]:
        """Return the candidates for the next operation; the last one is tried first."""
        deadline = NEVER
        found = []
        # Skip to the first unplaced operation.
        first = (~placed & (placed + 1)).bit_length() - 1
        for index in range(first, len(self._operations)):
            if placed >> index & 1:
                continue
            twin = self._twins[index]
            if twin >= 0 and not placed >> twin & 1:
                continue
            operation = self._operations[index]
            if operation.invoked > deadline:
                break
            found.append(index)
            deadline = min(deadline, operation.returned)
        found = [index for index in found if self._operations[index].invoked <= deadline]
        # Try the earliest response first, and operations with unknown outcomes last.
        found.sort(key=lambda index: -self._operations[index].returned)
        return found

    def _verdict(self, linearizable: bool, order: tuple[int, ...], placed: int) -> CheckResult:
        names = tuple(self._operations[index].name for index in order)
        stuck: tuple[str, ...] = ()
        if not linearizable:
            stuck = tuple(self._operations[index].name for index in self._candidates(placed))
        return CheckResult(linearizable, names, stuck, self._steps)
