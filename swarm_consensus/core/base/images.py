"""
State images: the replicated state as stored in snapshots.

An image is a frozen dataclass of plain values in canonical order, so equal states have equal images
regardless of their history.
"""

from __future__ import annotations


class ImageError(ValueError):
    """An image is inconsistent: it is corrupt or was not written by this package."""
