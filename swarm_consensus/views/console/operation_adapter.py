"""
Serves an operation of /v1/ at a route of /api/.

The operation declares the arguments and makes the request. The route has the page's form: one
flat JSON object, the operator's token, failover between robots, and HTTP 200 with the swarm's
status. A value past a limit is therefore refused by the client or the robot, not by the server.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any, get_args

from aiohttp import web
import msgspec

from swarm_consensus.client import AsyncioSwarmClient, LoadResolution
from swarm_consensus.core.client.cli.arguments import place_or_name
from swarm_consensus.features.fleet.dispatch.documents import Coordinates, PlaceInput
from swarm_consensus.views.console.panel import PanelContext
from swarm_consensus.views.console.web_requests import json_value, refusal, refuse_reserved
from swarm_consensus.views.http.call import AppliedChange
from swarm_consensus.views.http.operation import ApiOperation


@dataclass(frozen=True)
class OperationAdapter:
    """
    A POST route of /api/ for an operation that takes a `ChangeCall`.

    :param fields: the route's fields; `field=argument` if the operation has another name for one.
    :param defaults: the values of fields that are missing or empty, unless the operation's apply.
    """

    path: str
    operation: ApiOperation
    fields: tuple[str, ...] = ()
    defaults: Mapping[str, str] | None = None

    def route(self, context: PanelContext) -> web.RouteDef:
        """Return the route."""
        names = {field.partition('=')[0]: field.rpartition('=')[2] for field in self.fields}
        defaults = self.defaults or {}
        types, required_arguments = _declared_arguments(self.operation)
        kinds = {field: _json_type(types[name]) for field, name in names.items()}
        required = [
            field
            for field, name in names.items()
            if name in required_arguments and field not in defaults
        ]

        async def serve(request: web.Request) -> web.StreamResponse:
            given = await context.change_fields(request, required, **kinds)
            call = DashboardCall(context, given.pop('request_id'), given.pop('timeout'))
            given |= {field: given.get(field) or default for field, default in defaults.items()}
            return await call.run(self.operation, {names[field]: given[field] for field in given})

        return web.post(self.path, serve)


@dataclass
class DashboardCall:
    """
    The `ChangeCall` of a request to /api/.

    :param robot: the only robot to ask; '' tries all in turn.
    """

    context: PanelContext
    request_id: str
    timeout_s: float
    robot: str = ''
    _response: web.Response | None = None

    async def run(self, operation: ApiOperation, given: Mapping[str, Any]) -> web.Response:
        """Run an operation with the values of its path, query and body; return the response."""
        for rule in operation.rights:
            right, _, scope = rule.format(**given).partition(':')
            refuse_reserved(right, scope)
        values = dict(given)
        values |= {name: parse(given[name]) for name, parse in _PARSERS.items() if name in given}
        arguments = {name: values.pop(name) for name in operation.parameters if name in values}
        if 'body' in operation.types:
            arguments['body'] = operation.types['body'](**values)
        await operation.handler(self, **arguments)
        assert self._response is not None
        return self._response

    async def apply(
        self,
        method_of: Callable[[AsyncioSwarmClient], Callable[..., Awaitable[Any]]],
        *arguments: Any,
        **options: Any,
    ) -> AppliedChange:
        """Send the change, and keep the response for `run`, which ignores the operation's own."""
        options |= {'request_id': self.request_id, 'timeout': self.timeout_s}
        self._response = await self.context.change(
            lambda client: method_of(client)(*arguments, **options), self.robot
        )
        return AppliedChange(warning='')


def _declared_arguments(operation: ApiOperation) -> tuple[dict[str, Any], set[str]]:
    """Return the types of the values in the path, query and body, and the required names."""
    body = msgspec.structs.fields(operation.types['body']) if 'body' in operation.types else ()
    required = {field.name for field in body if field.required}
    for name, parameter in operation.parameters.items():
        if parameter.default is parameter.empty:
            required.add(name)
    return operation.types | {field.name: field.type for field in body}, required


def _json_type(annotation: Any) -> Any:
    """Return the type without its bounds. Anything but a number or a boolean is sent as text."""
    while parts := get_args(annotation):
        annotation = parts[0]
    return annotation if annotation in (bool, int, float) else str


def _parse_place(text: str) -> PlaceInput:
    place = place_or_name(text)
    return place if isinstance(place, str) else Coordinates(*place)


def _parse_load(text: str) -> str:
    loads = LoadResolution.__members__
    if text not in loads:
        raise refusal(web.HTTPBadRequest, f"'load' must be one of {', '.join(loads)}")
    return text


# The arguments that /api/ takes as text, and /v1/ with a type.
_PARSERS: dict[str, Callable[[str], object]] = {
    'at': _parse_place,
    'load': _parse_load,
    'payload': lambda text: json_value(text, 'payload'),
}
