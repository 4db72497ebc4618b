"""Names that a feature uses internally, and the right that a change needs (docs/roles.md)."""

from __future__ import annotations

from dataclasses import dataclass
import re

from swarm_consensus.core.base.graph.access import NameSpace, Right
from swarm_consensus.core.base.names import folded


@dataclass(frozen=True)
class ReservedName:
    """
    Subjects, keys or other names that a feature uses internally.

    :param form: the names, such as `model/<model>`. A placeholder stands for one part of a name,
        and a final `...` for any text. The placeholder that is named like the scope of `right`
        holds the name for which the right is needed.
    :param right: needed in addition to the endpoint's own right. None if the robot refuses the
        change for every caller, so that no right allows it.
    :param pattern: a regular expression with the same groups, if `form` is not exact.
    :param enabled_by: a parameter of consensus_node; while it is false, the names are free.
    """

    space: NameSpace
    form: str
    right: Right | None
    pattern: str = ''
    enabled_by: str = ''

    def scope_of(self, name: str) -> str | None:
        """Return the name for which changing `name` needs the right; None if it is not needed."""
        if self.space is NameSpace.MEMORY_KIND:
            name = folded(name)
        # Removing `a/` from the shared state also removes the keys below it.
        if self.space is NameSpace.SHARED_KEY and name.endswith('/') and self.form.startswith(name):
            return ''
        match = re.fullmatch(self.pattern or _form_to_regex(self.form), name, re.DOTALL)
        if match is None:
            return None
        return match.groupdict().get(self.right.scope if self.right else '', '')


def _form_to_regex(form: str) -> str:
    return re.sub(r'<(\w+)>', r'(?P<\1>[^/]+)', re.escape(form)).replace(re.escape('...'), '.*')
