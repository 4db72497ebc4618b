"""The tables of cases that test/node runs against real robots are complete."""

from __future__ import annotations

from swarm_testing import retry_cases, unicode_methods, unicode_verbs
from swarm_testing.client_attributes import attribute_classes
from swarm_testing.client_methods import ALL_METHODS, public_methods, recorded_requests

from swarm_consensus.client import SwarmClient
from swarm_consensus.core.client.attempts import Resend


def test_every_unicode_case_names_a_command() -> None:
    assert unicode_verbs.COMMANDS.keys() <= unicode_verbs.arguments_by_command().keys()


def test_every_client_method_with_a_text_argument_has_a_unicode_case() -> None:
    assert unicode_methods.CASES.keys() == unicode_methods.METHODS.keys()
    features = [methods for methods, _ in attribute_classes().values()]
    offered = {
        method
        for kind in (SwarmClient, *features)
        for method in public_methods(kind).values()
        if unicode_methods.text_arguments(method)
    }
    assert offered - set(unicode_methods.METHODS.values()) == {SwarmClient.connect}


def test_every_resent_change_keeps_its_request_id_or_has_a_retry_case() -> None:
    cases = retry_cases.changes(None)
    assert cases.keys() <= ALL_METHODS.keys()
    resent = [
        (name, request.request_ids)
        for name in ALL_METHODS.keys() - cases.keys()
        for request in recorded_requests(name)
        if request.retry in (Resend.ANY_ROBOT, Resend.SAME_ROBOT)
    ]
    assert 'swarm.controls.park_all' in dict(resent)
    without_id = {name for name, (first, second) in resent if not first or first != second}
    # A change of keys is signed for one version of the keyring, so it applies only once.
    # `motion` only reads, at the service of stops.
    assert without_id == {'swarm.keys.commit', 'swarm.fleet.motion'}
