"""Matches the names of directories and table cells with the labels of a subject."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
import re
import unicodedata

from swarm_consensus.core.base.typed_text import normalize_text
from swarm_consensus.core.settings.problems import did_you_mean
from swarm_consensus.inference.labels import abridged
from swarm_consensus.operations.calibration.examples import UNKNOWN, CalibrationError, Note

UNKNOWN_NAME = 'unknown'
OTHER_LABELS = ('refuse', 'unknown', 'skip')
_NAMED_MAX = 20


def loose(name: str) -> str:
    """Return a name without differences in case, Unicode form and word separators."""
    folded = unicodedata.normalize('NFKC', normalize_text(name)).casefold()
    return ' '.join(re.sub(r'_|(?<=\w)-', ' ', folded).split())


class LabelMatcher:
    """
    The labels of a subject, by the names that users give them.

    :param other_labels: one of OTHER_LABELS; the treatment of a name that is no label.
    """

    def __init__(self, labels: Sequence[str], other_labels: str, note: Note) -> None:
        self._labels = labels
        self._other_labels = other_labels
        self._note = note
        self._exact = {label: index for index, label in enumerate(labels)}
        self._loose: dict[str, set[int]] = defaultdict(set)
        self._short: dict[str, set[int]] = defaultdict(set)
        for index, label in enumerate(labels):
            self._loose[loose(label)].add(index)
            # ImageNet's labels list synonyms: "tench, Tinca tinca".
            self._short[loose(label.partition(',')[0])].add(index)

    def index(self, name: str) -> int | None:
        """
        Return the index of a label, or None.

        :raises CalibrationError: the name matches several labels.
        """
        if name in self._exact:
            return self._exact[name]
        matches = self._loose.get(loose(name)) or self._short.get(loose(name), set())
        if len(matches) > 1:
            labels = ' or '.join(f'"{self._labels[index]}"' for index in sorted(matches))
            raise CalibrationError(f'"{name}" can mean {labels}; write the exact label')
        return next(iter(matches), None)

    def truths(self, names: Iterable[str]) -> dict[str, int]:
        """
        Return the label's index or UNKNOWN for each name that is not skipped.

        :raises CalibrationError: a name is refused.
        """
        truths = {}
        lacking = []
        for name in sorted(set(names)):
            if (index := self.index(name)) is not None:
                truths[name] = index
            elif loose(name) == UNKNOWN_NAME:
                truths[name] = UNKNOWN
            else:
                lacking.append(name)
        if not lacking:
            return truths
        if self._other_labels == 'refuse':
            raise CalibrationError(self._refusal(lacking))
        if self._other_labels == 'skip':
            self._note(f'Skipped, as the subject has no such label: {abridged(lacking)}')
            return truths
        self._note(f'Counted as unknown, as the subject has no such label: {abridged(lacking)}')
        return truths | dict.fromkeys(lacking, UNKNOWN)

    def _refusal(self, lacking: Sequence[str]) -> str:
        lines = [
            f'the subject has no label "{name}"{did_you_mean(name, self._labels)}'
            for name in lacking[:_NAMED_MAX]
        ]
        if lacking[_NAMED_MAX:]:
            lines.append(f'and {len(lacking) - _NAMED_MAX} more')
        lines.append(f'Its labels are {abridged(self._labels)}.')
        lines.append(
            'Correct the names, or give `--other-labels unknown` or `--other-labels skip`.'
        )
        return '\n'.join(lines)
