"""Tests of the parts of the paced send path: queue and admission."""

from __future__ import annotations

from random import Random

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.features.agreed.protocol.effects import AgreementSend
from swarm_consensus.features.agreed.protocol.messages import (
    OutcomeNotification,
    OutcomeWanted,
    Statement,
    StatementKind,
)
from swarm_consensus.features.agreed.runtime.admission import EpochAdmission
from swarm_consensus.features.agreed.runtime.send_queue import QUEUE_BYTES_MAX, SendQueue


def test_large_statement_is_split_into_packets_without_losing_anything() -> None:
    links = tuple((robot, bytes([robot]) * 32) for robot in range(50))
    shares = tuple((robot, 2, bytes(96)) for robot in range(5))
    votes = ((StatementKind.AUX, 0, 1, b'\xff'),)
    whole = Statement('a', 1, True, links, links[:40], votes, shares, bytes(32))
    queue = SendQueue(1000, lambda message: True)
    queue.put(AgreementSend((), whole))
    parts = []
    while queue.broadcast_bytes:
        messages, size = queue.take_frame(())
        assert size == sum(len(MESSAGES.encode(each)) for each in messages) <= 1000
        parts += messages
    for field in ('echoes', 'readies', 'votes', 'shares'):
        assert sum((getattr(part, field) for part in parts), ()) == getattr(whole, field)
    assert [(part.again, part.settled) for part in parts if part.again] == [(True, bytes(32))]


def test_duplicate_and_obsolete_messages_are_not_sent() -> None:
    queue = SendQueue(1000, lambda message: message.subject != 'old')
    for subject in ('old', 'a', 'b', 'a'):
        queue.put(AgreementSend((), OutcomeWanted(subject, 1)))
    assert [each.subject for each in queue.take_frame(())[0]] == ['a', 'b']
    assert queue.broadcast_bytes == 0


def test_requests_of_one_robot_are_bounded_and_do_not_starve_another() -> None:
    queue = SendQueue(1000, lambda message: True)
    taken = sum(
        queue.put(AgreementSend(('greedy',), OutcomeNotification(str(number), (), bytes(30_000))))
        for number in range(100)
    )
    assert taken <= QUEUE_BYTES_MAX // 30_000 + 1
    assert queue.put(AgreementSend(('modest',), OutcomeWanted('a', 1)))
    queue.take_frame(queue.next_receiver)
    assert queue.next_receiver == ('modest',)


def test_robots_do_not_all_start_when_there_is_room_again() -> None:
    robots = [EpochAdmission(Random(seed), 0) for seed in range(20)]
    assert not any(each.admit(0, is_full=True, backoff_ns=SECOND) for each in robots)
    assert not any(each.admit(1, is_full=False, backoff_ns=SECOND) for each in robots)
    assert (
        0 < sum(each.admit(SECOND // 2, is_full=False, backoff_ns=SECOND) for each in robots) < 20
    )
    assert all(each.admit(SECOND + 1, is_full=False, backoff_ns=SECOND) for each in robots)
