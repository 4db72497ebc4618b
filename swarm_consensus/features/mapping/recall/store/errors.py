"""Errors of the memory store and its language model."""


class MemoryStoreError(Exception):
    """The file is unusable or the disk is full; the message gives the path and reason."""


class MemoryStoreDamaged(MemoryStoreError):
    """The file is corrupt."""


class LanguageModelError(Exception):
    """The language model is unusable; the message gives the reason and the fix."""
