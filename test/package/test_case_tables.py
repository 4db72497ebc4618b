"""The tables of cases that test/node runs against real robots are complete."""

from __future__ import annotations

import inspect

from swarm_testing import retry_cases, unicode_methods, unicode_verbs
from swarm_testing.client_attributes import attribute_classes

from swarm_consensus.client import SwarmClient
from swarm_consensus.client.reference import GROUPS


def test_every_verb_has_a_unicode_case() -> None:
    assert unicode_verbs.COMMANDS.keys() == unicode_verbs.arguments_by_command().keys()


def test_every_client_method_with_a_text_argument_has_a_unicode_case() -> None:
    assert unicode_methods.CASES.keys() == unicode_methods.METHODS.keys()
    features = [methods for methods, _ in attribute_classes().values()]
    offered = {
        method
        for kind in (SwarmClient, *features)
        for method in unicode_methods.public_methods(kind).values()
        if unicode_methods.text_arguments(method)
    }
    assert offered - set(unicode_methods.METHODS.values()) == {SwarmClient.connect}


def test_every_client_write_method_has_a_retry_case() -> None:
    changing = {
        f'{owner}.{name}'
        for _, owner, group in GROUPS
        for name, method in vars(group).items()
        if inspect.isfunction(method) and not name.startswith(('_', 'on_'))
        if name not in retry_cases.READS
    }
    assert changing - retry_cases.COMPOSED - retry_cases.ELSEWHERE == set(retry_cases.changes(None))
