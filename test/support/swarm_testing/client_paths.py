"""Makes the Python clients of this process take one path: the local channel or the services."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from swarm_consensus.core.base.calls import CallStatus
from swarm_consensus.core.client.channel_calls import ChannelCall
from swarm_consensus.core.client.channels import Channels
from swarm_consensus.core.decisions.types import Status

CHANNEL, SERVICES = PATHS = ('channel', 'services')


@contextmanager
def only_path(path: str) -> Iterator[set[str]]:
    """
    Keep the requests that have both paths on one, and fail if the other has served any.

    An invalid request still gets its refusal from the service, as it does outside the tests.

    :returns: the names of the services that were answered on this path.
    """
    answered: dict[str, set[str]] = {CHANNEL: set(), SERVICES: set()}
    send_to_service = ChannelCall._send_to_service
    responded, service_answered = ChannelCall.responded, ChannelCall._answered

    def wait_for_channel(call: ChannelCall[Any], *arguments: Any) -> Any:
        return send_to_service(call, *arguments) if call._payload(1.0) is None else None

    def note_channel(call: ChannelCall[Any], robot: Any, status: int, payload: bytes) -> None:
        if status == CallStatus.OK:
            answered[CHANNEL].add(call._routes.endpoint.service)
        responded(call, robot, status, payload)

    def note_service(call: ChannelCall[Any], pending: Any) -> None:
        response = pending.result()
        if path == SERVICES or getattr(response, 'decision', response).status == Status.DECIDED:
            answered[SERVICES].add(call._routes.endpoint.service)
        service_answered(call, pending)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ChannelCall, 'responded', note_channel)
        patch.setattr(ChannelCall, '_answered', note_service)
        if path == CHANNEL:
            patch.setattr(ChannelCall, '_send_to_service', wait_for_channel)
        else:
            patch.setattr(Channels, 'look_for_offers', lambda _: None)
        yield answered[path]
    other = SERVICES if path == CHANNEL else CHANNEL
    assert not answered[other], f'{sorted(answered[other])} took the {other}, not the {path}'
