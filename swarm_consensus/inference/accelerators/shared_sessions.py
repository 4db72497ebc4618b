"""
The sessions of a process, so that nodes with the same model hold its weights and buffers once.

The nodes take turns, since runs at the same time would each need their own buffers.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
import threading
from weakref import WeakKeyDictionary, WeakValueDictionary

from onnxruntime import InferenceSession

_opening = threading.Lock()
_sessions: WeakValueDictionary[Hashable, InferenceSession] = WeakValueDictionary()
_turns: WeakKeyDictionary[InferenceSession, threading.Lock] = WeakKeyDictionary()


def shared_session(key: Hashable, create: Callable[[], InferenceSession]) -> InferenceSession:
    """Return the session that is in use for a model and its options, or else a new one."""
    with _opening:
        session = _sessions.get(key)
        if session is None:
            session = _sessions[key] = create()
        return session


def turn_of(session: InferenceSession) -> threading.Lock:
    """Return the lock to hold while a session runs."""
    return _turns.setdefault(session, threading.Lock())
