"""Values that are known only during a launch."""

from collections.abc import Iterable
import os

from launch._text import Substitution, Text, expand
from launch.launch_context import LaunchContext


class SubstitutionFailure(RuntimeError):
    pass


class LaunchConfiguration(Substitution):
    def __init__(self, variable_name: str) -> None:
        self._name = variable_name

    def perform(self, context: LaunchContext) -> str:
        if self._name not in context.launch_configurations:
            raise SubstitutionFailure(f"launch configuration '{self._name}' does not exist")
        return str(context.launch_configurations[self._name])


class PathJoinSubstitution(Substitution):
    def __init__(self, substitutions: Iterable[str | Substitution]) -> None:
        self._parts = list(substitutions)

    def perform(self, context: LaunchContext) -> str:
        return os.path.join('', *(expand(context, part) for part in self._parts))


class PythonExpression(Substitution):
    def __init__(self, expression: Text) -> None:
        self._expression = expression

    def perform(self, context: LaunchContext) -> str:
        return str(eval(expand(context, self._expression), {}))  # noqa: S307
