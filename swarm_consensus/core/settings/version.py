"""The version of this package."""

from __future__ import annotations

from pathlib import Path
from xml.etree import ElementTree

from swarm_consensus.core.settings.swarm_paths import package_share


def package_version() -> str:
    """
    Return the version in package.xml.

    :raises ValueError: the package is not installed.
    """
    # An editable installation runs the checkout, which may be newer than the installed manifest.
    manifest = Path(__file__).resolve().parents[3] / 'package.xml'
    if not manifest.is_file():
        manifest = package_share('swarm_consensus') / 'package.xml'
    return ElementTree.parse(manifest).findtext('version', 'unknown')
