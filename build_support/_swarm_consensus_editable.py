"""
Completes an editable installation (`pip install -e .`) of swarm_consensus.

Modules load directly from the source tree, which has no generated interfaces; `msg`, `srv`,
`action` and their extension modules are in site-packages next to this file. The finder searches
both. The repository root is not added to sys.path, because `launch/` and `test/` would be imported
as packages. A .pth file calls install() at every Python startup, so this module must stay small and
must not fail.
"""

import os
import sys

PACKAGE = 'swarm_consensus'
GENERATED = os.path.join(os.path.dirname(os.path.abspath(__file__)), PACKAGE)


class EditableFinder:
    """
    Import finder that searches the source tree first, then site-packages.

    A complete package earlier on the path (a sourced colcon workspace) takes precedence.

    :param source: the root of the repository.
    """

    def __init__(self, source):
        """Store the location of the source tree."""
        self.source = source

    def find_spec(self, fullname, path=None, target=None):
        """Return the spec of the package or a direct child, or None for other modules."""
        package, _, name = fullname.partition('.')
        if package != PACKAGE or '.' in name:
            return None
        from importlib.machinery import PathFinder

        if name:
            return PathFinder.find_spec(fullname, [*path, GENERATED], target)
        found = PathFinder.find_spec(fullname, path, target)
        if found is not None and found.origin is not None:
            return found
        return PathFinder.find_spec(fullname, [self.source], target)


def install(source):
    """
    Install the finder first, so that the generated directory does not shadow the package.

    :param source: the root of the repository.
    """
    sys.meta_path.insert(0, EditableFinder(source))
