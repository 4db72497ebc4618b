"""Reader for mappings of declared parameters, which records each problem and continues."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from swarm_consensus.core.settings.draft import Setting
from swarm_consensus.core.settings.parameter import Parameter
from swarm_consensus.core.settings.problems import Problem, did_you_mean, listed
from swarm_consensus.core.settings.scalars import read_value
from swarm_consensus.core.settings.schema import Section, home_of
from swarm_consensus.core.settings.yaml_tree import Fields, Text, Tree, YamlField, YamlList


class SectionReader:
    """Validates trees against parameter declarations and collects the problems."""

    def __init__(self) -> None:
        self.problems: list[Problem] = []
        self.unread: set[str] = set()

    def note(self, line: int, message: str) -> None:
        """Record a problem."""
        self.problems.append(Problem(line, message))

    def fields(self, tree: Tree, path: str) -> Fields:
        """Return a tree as a mapping; empty is allowed, and other types are recorded as errors."""
        if isinstance(tree, Fields):
            return tree
        if isinstance(tree, YamlList):
            self.note(tree.line, f'{path} is a list, but must be a mapping (`key: value`)')
        elif not tree.empty:
            self.note(tree.line, f'{path} is "{tree.text}", but must be a mapping (`key: value`)')
        return Fields((), tree.line)

    def items(self, tree: Tree, path: str) -> tuple[Tree, ...]:
        """Return a list's items; empty is allowed, and other types are recorded as errors."""
        if isinstance(tree, YamlList):
            return tree.items
        if isinstance(tree, Fields):
            self.note(tree.line, f'{path} is a mapping, but must be a list; begin it with `- `')
        elif not tree.empty:
            self.note(tree.line, f'{path} is "{tree.text}", but must be a list')
        return ()

    def value(self, parameter: Parameter, tree: Tree, path: str, line: int) -> Setting | None:
        """Return a parameter's value, or record a problem and return None if it is invalid."""
        try:
            return Setting(read_value(parameter, tree, path), line, path)
        except ValueError as error:
            # Report the value's own line, which may be below its key.
            place = tree.line if isinstance(tree, Text) and not tree.empty else line
            self.note(place, str(error))
            self.unread.add(path)
            return None

    def settings(
        self, tree: Tree, section: Section, path: str, *, besides: Sequence[str] = ()
    ) -> dict[str, Setting]:
        """
        Return the settings in a section of the file.

        :param besides: keys of the mapping that the caller reads itself.
        """
        found: dict[str, Setting] = {}
        self._collect(self.fields(tree, path), section, '', path, besides, found)
        return found

    def unknown(self, field: YamlField, path: str, known: Iterable[str]) -> None:
        """Record an unknown or misplaced key."""
        place = f'{path}.{field.key}' if path else field.key
        names = list(known)
        home = home_of(field.key)
        if home:
            hint = f'; it belongs under {home}'
        else:
            hint = did_you_mean(field.key, names) or f'; known here: {listed(names)}'
        self.note(field.line, f'{place}: unknown key{hint}')

    def _collect(
        self,
        fields: Fields,
        section: Section,
        prefix: str,
        path: str,
        besides: Sequence[str],
        found: dict[str, Setting],
    ) -> None:
        """Read one mapping of a section; `prefix` is its group name, including the dot."""
        writable = {p.name: p for p in section.writable() if p.name.startswith(prefix)}
        here = [name.removeprefix(prefix).split('.') for name in writable]
        groups = {words[0] for words in here if len(words) > 1}
        for field in fields:
            name = prefix + field.key
            place = f'{path}.{field.key}'
            if field.key in besides and not prefix:
                continue
            if name in writable:
                self._one(field, writable[name], section, place, found)
            elif field.key in groups:
                inner = self.fields(field.value, place)
                self._collect(inner, section, f'{name}.', place, (), found)
            elif name in section.owned:
                source = section.owned[name]
                self.note(field.line, f'{place}: is not set here; it follows from `{source}`')
            else:
                known = dict.fromkeys([*besides, *(words[0] for words in here)])
                self.unknown(field, path, known)

    def _one(
        self,
        field: YamlField,
        parameter: Parameter,
        section: Section,
        place: str,
        found: dict[str, Setting],
    ) -> None:
        """Read one parameter of a section."""
        if parameter.name in found:
            # Duplicate, such as `a: {b: 1}` together with `a.b: 1`.
            first = found[parameter.name].line
            self.note(field.line, f'{place}: stands in line {first} already')
            return
        setting = self.value(parameter, field.value, place, field.line)
        if setting is not None:
            found[parameter.name] = setting
