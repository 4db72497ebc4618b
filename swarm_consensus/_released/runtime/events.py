"""Released import path of all requests and responses of the runtime."""

from importlib import import_module
from typing import Any

from swarm_consensus.core.recording.former_names import FORMER_NAMES
from swarm_consensus.core.runtime_types import events

_MODULES = ('subject', 'membership', 'keyvalue', 'shared', 'task', 'mission', 'model')


def __getattr__(name: str) -> Any:
    """Return a request or response by its current or former name."""
    if not name.startswith('_'):
        current = FORMER_NAMES.get(name, name)
        for module in (
            events,
            *(import_module(f'{__package__}.{each}_events') for each in _MODULES),
        ):
            if hasattr(module, current):
                return getattr(module, current)
    raise AttributeError(f'module {__name__!r} has no attribute {name!r}')
