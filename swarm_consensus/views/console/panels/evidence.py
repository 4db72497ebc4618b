"""Panel for the page of decisions, and for the evidence of decisions and objects."""

from __future__ import annotations

import re

from aiohttp import web
import msgspec

from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.base.values import replace
from swarm_consensus.features.thumbnails.client import ImageQuery, ThumbnailError, thumbnails_of
from swarm_consensus.views.console.panel import Collections, Panel, PanelContext
from swarm_consensus.views.console.responses import json_response, refusal
from swarm_consensus.views.evidence.current_answers import current_answers
from swarm_consensus.views.evidence.decision_lookup import heard_robots
from swarm_consensus.views.evidence.decisions import explain_decision
from swarm_consensus.views.evidence.ids import DecisionId
from swarm_consensus.views.evidence.lists import current_beliefs, decision_lists, timeline_rows
from swarm_consensus.views.evidence.objects import explain_object
from swarm_consensus.views.history.reader import EventLogReader
from swarm_consensus.views.values import SwarmView


class EvidencePanel(Panel):
    """Serves decisions and evidence without a token, as beliefs; only their images need it."""

    def __init__(self, context: PanelContext) -> None:
        super().__init__(context)
        self._reader = EventLogReader(context.read_stream)

    def collections(self, view: SwarmView) -> Collections:
        """Return whether the robots have the same answer, by subject."""
        return {'subjects': {each.subject: {'at_one': each.at_one} for each in view.subjects}}

    def routes(self) -> list[web.RouteDef]:
        """Return the routes; ids are query parameters because a subject may contain any text."""
        return [
            web.get('/api/decisions', self._lists),
            web.get('/api/answers', self._answers),
            web.get('/api/beliefs', self._beliefs),
            web.get('/api/evidence/decision', self._decision),
            web.get('/api/evidence/image', self._image),
            web.get('/api/evidence/object', self._object),
        ]

    async def _lists(self, request: web.Request) -> web.Response:
        count = _count(request)
        view = await self.context.look()
        return json_response(decision_lists(view, request.query.get('search', ''), count))

    async def _answers(self, request: web.Request) -> web.Response:
        count = _count(request)
        return json_response(current_answers(await self.context.look(), count))

    async def _beliefs(self, request: web.Request) -> web.Response:
        name = _id(request)
        subjects = (await self.context.look()).subjects
        subject = next((each for each in subjects if each.subject == name), None)
        if subject is None:
            raise refusal(web.HTTPNotFound, f"nothing was heard about the subject '{name}'")
        return json_response(current_beliefs(subject) | {'timelines': timeline_rows(subject)})

    async def _decision(self, request: web.Request) -> web.Response:
        try:
            key = DecisionId.parse(_id(request))
        except ValueError as error:
            raise refusal(web.HTTPBadRequest, str(error)) from None
        return json_response(await explain_decision(self._reader, await self.context.look(), key))

    async def _image(self, request: web.Request) -> web.Response:
        await self.context.authorize(request)
        try:
            asked = msgspec.convert(dict(request.query), ImageQuery, strict=False)
        except msgspec.ValidationError as error:
            raise refusal(web.HTTPBadRequest, f'invalid query: {error}') from None
        heard = heard_robots(await self.context.look())
        for robot in (asked.robot, asked.recorder):
            if robot not in heard:
                raise refusal(web.HTTPNotFound, f'{robot} is not heard')
        namespace_of = self.context.source.namespace_of
        query = replace(
            asked, robot=namespace_of(asked.robot), recorder=namespace_of(asked.recorder)
        )
        try:
            _, found = await self.context.ask('', lambda client: thumbnails_of(client).read(query))
        except ThumbnailError as error:
            raise refusal(web.HTTPNotFound, str(error)) from None
        headers = {'Swarm-Image': json_text({'lead_s': found.lead})}
        return web.Response(body=found.jpeg, content_type='image/jpeg', headers=headers)

    async def _object(self, request: web.Request) -> web.Response:
        name = _id(request)
        return json_response(await explain_object(self._reader, await self.context.look(), name))


def _count(request: web.Request) -> int:
    count = request.query.get('count', '25')
    if not re.fullmatch('[0-9]{1,6}', count):
        raise refusal(web.HTTPBadRequest, "'count' must be a number from 0 to 999999")
    return int(count)


def _id(request: web.Request) -> str:
    if 'id' not in request.query:
        raise refusal(web.HTTPBadRequest, "the query parameter 'id' is missing")
    return request.query['id']
