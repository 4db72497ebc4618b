"""Certificates and a router for tests of the Zenoh link, both made as docs/zenoh.md says."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
import re
import subprocess

MANUAL = Path(__file__).resolve().parents[3] / 'docs' / 'zenoh.md'
