"""The questions that searches and assistants ask a person."""

from __future__ import annotations

from typing import Annotated

from aiohttp import web
import msgspec
from msgspec import Meta, Struct

from swarm_consensus.client import AsyncioSwarmClient
from swarm_consensus.features.agents.assistant.approvals import TOO_LATE, put_answer, questions_now
from swarm_consensus.features.fleet.dispatch.documents import InputDocument, about
from swarm_consensus.features.keyvalue.client.values import KeyChange
from swarm_consensus.views.console.responses import refusal_reason
from swarm_consensus.views.http.backend import SWARM_TIMEOUT_S
from swarm_consensus.views.http.call import ApiCall, AppliedChange, LongName, OptionalLongName
from swarm_consensus.views.http.operation import operation
from swarm_consensus.views.http.problems import ProblemCode, ProblemError


class LabelInput(InputDocument):
    """What a person has seen."""

    label: Annotated[OptionalLongName, about('Empty if nothing is there.')]
    # The client's default would be the account that runs the server.
    operator: Annotated[str, Meta(pattern=r'\S'), about("The person's name.")]


class ApprovalDocument(Struct):
    """A call of a tool that waits for a person's approval."""

    key: str
    index: int
    asker: str
    tool: str
    arguments: Annotated[list[list[str]], about('Pairs of a name and its value as JSON.')]


class ApprovalPage(Struct):
    """The pending approvals that one robot knows, oldest first."""

    items: list[ApprovalDocument]


class ApprovalInput(InputDocument):
    """Has the `index` of the question, so that it cannot answer a later one."""

    index: int
    yes: bool


@operation('POST', '/questions/{name}/answer', 'answer_question', takes_key=True)
async def answer_question(call: ApiCall, name: LongName, body: LabelInput) -> AppliedChange:
    """Answer the question of a search, or correct its answer."""
    return await call.apply(
        lambda client: client.search.answer, name, body.label, operator=body.operator
    )


@operation('GET', '/approvals', 'approve')
async def list_approvals(call: ApiCall) -> ApprovalPage:
    """List the changes that assistants have requested."""
    context = call.swarm.context
    # An open page polls this small read. A further client would be a further DDS participant,
    # to which every robot announces itself once a second.
    clients = context.stop_clients if call.from_page else context.clients
    view = context.last_view if context.watched else None
    try:
        found = await context.ask_in_turn(clients, view or await call.swarm.view(), questions_now)
    except web.HTTPServiceUnavailable as error:
        raise ProblemError(ProblemCode.UNAVAILABLE, refusal_reason(error)) from None
    return ApprovalPage(msgspec.convert(found, list[ApprovalDocument], from_attributes=True))


@operation('POST', '/approvals/{key}', 'approve')
async def answer_approval(call: ApiCall, key: LongName, body: ApprovalInput) -> AppliedChange:
    """Allow or refuse the change that an assistant has requested."""

    async def answer(client: AsyncioSwarmClient) -> KeyChange:
        for question in await questions_now(client):
            if (question.key, question.index) == (key, body.index):
                return await put_answer(client, question, body.yes, SWARM_TIMEOUT_S)
        raise ProblemError(ProblemCode.WRONG_STATE, TOO_LATE)

    return AppliedChange((await call.swarm.change(answer)).reason)
