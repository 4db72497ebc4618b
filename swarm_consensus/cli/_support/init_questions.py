"""The prompts of `swarm init` on a terminal."""

from __future__ import annotations

from swarm_consensus.core.base.graph.name_rules import NameKind, name_problem
from swarm_consensus.inference.errors import MissingSettingError
from swarm_consensus.operations.setup.model_settings import stated_setting


def ask(question: str, default: str = '', kind: NameKind | None = None) -> str:
    """Return the answer, or the default; with `kind`, ask until it is a valid name."""
    while True:
        answer = input(f'{question} [{default}]: ' if default else f'{question}: ').strip()
        problem = name_problem(kind, answer, 'the answer') if kind and answer else ''
        if not problem:
            return answer or default
        print(problem)


def ask_setting(missing: MissingSettingError) -> str:
    """Return the value of a setting that a model does not show; '' if the user does not know."""
    print(f'About the model: {missing.reason}.')
    for choice in missing.choices:
        comment = stated_setting(missing.key, choice).comment
        print(f'- {choice}: {comment}' if comment else f'- {choice}')
    question = f'Its {missing.key} (empty: unknown)'
    while (answer := ask(question).lower()) not in ('', *missing.choices):
        print(f'answer one of {", ".join(missing.choices)}, or nothing')
    return answer


def confirm(question: str) -> bool:
    """Return the answer to a yes-or-no question; the default is no."""
    while (answer := ask(f'{question} (y/n)', 'n').lower()) not in ('y', 'yes', 'n', 'no'):
        print('answer y or n')
    return answer.startswith('y')
