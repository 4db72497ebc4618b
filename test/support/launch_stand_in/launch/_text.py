"""Text that may contain substitutions."""

from abc import ABC, abstractmethod
from collections.abc import Iterable

from launch.launch_context import LaunchContext


class Substitution(ABC):
    @abstractmethod
    def perform(self, context: LaunchContext) -> str: ...


Text = str | Substitution | Iterable[str | Substitution]


def expand(context: LaunchContext, text: Text) -> str:
    """Perform the substitutions. Other values, such as numbers and paths, raise TypeError."""
    parts = [text] if isinstance(text, str | Substitution) else text
    return ''.join(
        part.perform(context) if isinstance(part, Substitution) else part for part in parts
    )
