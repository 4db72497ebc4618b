"""The prompts of `swarm init` on a terminal."""

from __future__ import annotations

from collections.abc import Mapping

from swarm_consensus.core.base.graph.name_rules import NameKind, name_problem
from swarm_consensus.operations.setup.model_settings import Normalisation


def ask(question: str, default: str = '', kind: NameKind | None = None) -> str:
    """Return the answer, or the default; with `kind`, ask until it is a valid name."""
    while True:
        answer = input(f'{question} [{default}]: ' if default else f'{question}: ').strip()
        problem = name_problem(kind, answer, 'the answer') if kind and answer else ''
        if not problem:
            return answer or default
        print(problem)


def ask_normalisation(
    choices: Mapping[Normalisation, str], assumed: Normalisation
) -> Normalisation | None:
    """Return the normalisation of a model; None if the user does not know it."""
    print('The model does not say how its images were normalised in training:')
    for choice, text in choices.items():
        print(f'- {choice.value}: {text}')
    names = [choice.value for choice in choices]
    question = f'Its normalisation (empty: unknown, assume {assumed.value})'
    while (answer := ask(question).lower()) not in ('', *names):
        print(f'answer one of {", ".join(names)}, or nothing')
    return Normalisation(answer) if answer else None


def confirm(question: str) -> bool:
    """Return the answer to a yes-or-no question; the default is no."""
    while (answer := ask(f'{question} (y/n)', 'n').lower()) not in ('y', 'yes', 'n', 'no'):
        print('answer y or n')
    return answer.startswith('y')
