"""Builds the TensorRT engine of the running model, while that model runs on the next provider."""

from __future__ import annotations

from collections.abc import Callable
import threading

from swarm_consensus.core.storage.turns import start_thread
from swarm_consensus.inference.accelerators.chain import ProviderChain
from swarm_consensus.inference.session import ModelInfo


class BackgroundEngine:
    """
    At most one build, for the newest model; used by one thread.

    :param failed: called with an exception that ends the thread of a build.
    """

    def __init__(self, failed: Callable[[Exception], None]) -> None:
        self._failed = failed
        self._chain: ProviderChain | None = None
        self._thread: threading.Thread | None = None

    def follow(self, info: ModelInfo) -> None:
        """Given the running model, start its build, and cancel that of an earlier model."""
        chain = info.chain
        if chain is self._chain:
            return
        self.stop()
        self._chain = chain
        if chain is not None and chain.awaits_engine:
            self._thread = start_thread(
                'engine build',
                lambda: chain.build_engine(lambda: self._chain is chain),
                self._failed,
            )

    def stop(self) -> None:
        """Cancel the build, and join its thread."""
        self._chain = None
        if self._thread is not None:
            self._thread.join()
            self._thread = None
