"""
Removes actions and QoS event handlers from an EventsExecutor without a crash.

Each queued event of a waitable shares a Python object with the executor. If the executor removes
the waitable first, the event releases that object without the GIL, which is a segmentation fault.
A request that arrives while a node destroys its action server is enough.

So a waitable leaves in two steps. First its middleware callbacks are cleared, and the events that
are already queued pass without effect. Only then does the executor see that it is gone. A node
can move to another executor only after both steps.
"""

from __future__ import annotations

from contextlib import suppress
import ctypes
from functools import cache
from typing import TYPE_CHECKING, Any

from rclpy.exceptions import InvalidHandle
from rclpy.impl.implementation_singleton import rclpy_implementation

if TYPE_CHECKING:
    from rclpy.context import Context
    from rclpy.executors import Executor
    from rclpy.node import Node

# The arrays of `rcl_wait_set_t`, in the order of the struct and of rclpy's constructor.
_KINDS = ('subscriptions', 'guard_conditions', 'timers', 'clients', 'services', 'events')
# A queued event of a timer shares nothing, and the executor accepts no guard conditions.
_CALLBACK_SETTERS = {
    'subscriptions': 'rcl_subscription_set_on_new_message_callback',
    'clients': 'rcl_client_set_on_new_response_callback',
    'services': 'rcl_service_set_on_new_request_callback',
    'events': 'rcl_event_set_callback',
}
_SET_CALLBACK = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_void_p)


class _EntityArray(ctypes.Structure):
    """One of the arrays at the start of the public struct `rcl_wait_set_t`."""

    _fields_ = (('addresses', ctypes.POINTER(ctypes.c_void_p)), ('size', ctypes.c_size_t))


async def _ignore(data: None) -> None:
    """Replace `execute` of a waitable that is leaving."""


# The executor raises if a waitable with an event is not ready.
_WITHOUT_EFFECT = {'is_ready': lambda wait_set: True, 'take_data': lambda: None, 'execute': _ignore}


class WaitableKeeper:
    """
    Imitates a node, which lists each waitable of the other nodes until its events have passed.

    :ivar executor: set by the executor when it adds this object.
    """

    subscriptions = ()
    timers = ()
    clients = ()
    services = ()
    guards = ()
    executor: Executor

    def __init__(self, context: Context) -> None:
        self._context = context
        # The kind and address of each waitable's rcl entities, which the executor keeps alive.
        self._entities: dict[Any, list[tuple[str, int]]] = {}
        self._leaving: set[Any] = set()
        self._drained: list[Any] = []

    @property
    def waitables(self) -> list[Any]:
        """The waitables to keep. The executor reads this each time it updates its entities."""
        while self._drained:
            self._forget(self._drained.pop())
        nodes = [node for node in self.executor.get_nodes() if node is not self]
        present = {waitable for node in nodes for waitable in tuple(node.waitables)}
        for waitable in present - self._entities.keys():
            # Another thread may be destroying it.
            with suppress(InvalidHandle):
                self._entities[waitable] = _entities_of(waitable, self._context)
        if gone := self._entities.keys() - present - self._leaving:
            for waitable in gone:
                self._silence(waitable)
            # The queue is in order, so this task runs after their last event.
            self.executor.create_task(self._release, gone)
        return list(self._entities)

    def is_removing(self, node: Node) -> bool:
        """Return whether a waitable of the node is between the two steps."""
        return not self._leaving.isdisjoint(node.waitables)

    def _silence(self, waitable: Any) -> None:
        self._leaving.add(waitable)
        vars(waitable).update(_WITHOUT_EFFECT)
        for kind, address in self._entities[waitable]:
            # The executor repeats this call in the second step, and raises if it fails.
            _callback_setter(kind)(address, None, None)

    def _release(self, waitables: set[Any]) -> None:
        self._drained.extend(waitables)
        self.executor.wake()

    def _forget(self, waitable: Any) -> None:
        del self._entities[waitable]
        self._leaving.remove(waitable)
        for name in _WITHOUT_EFFECT:
            delattr(waitable, name)


def _entities_of(waitable: Any, context: Context) -> list[tuple[str, int]]:
    """Return the kind and address of the rcl entities that have callbacks."""
    with waitable:
        counts = waitable.get_num_entities()
        arguments = [*(getattr(counts, f'num_{kind}') for kind in _KINDS), context.handle]
        wait_set = rclpy_implementation.WaitSet(*arguments)
        waitable.add_to_wait_set(wait_set)
    arrays = (_EntityArray * len(_KINDS)).from_address(wait_set.pointer)
    return [
        (kind, address)
        for kind, array in zip(_KINDS, arrays, strict=True)
        if kind in _CALLBACK_SETTERS
        for address in array.addresses[: array.size]
    ]


@cache
def _callback_setter(kind: str) -> Any:
    # The lookup includes the libraries that rclpy links to, whatever their file names.
    return _SET_CALLBACK((_CALLBACK_SETTERS[kind], ctypes.CDLL(rclpy_implementation.__file__)))
