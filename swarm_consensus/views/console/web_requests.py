"""Parsing of the dashboard's requests, and its JSON responses."""

from __future__ import annotations

import json
from typing import Any

from aiohttp import web
import msgspec

from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.radio.keys.rights import missing_right


def json_response(content: object) -> web.Response:
    """Return a JSON response; dataclasses become objects and non-finite numbers null."""
    return web.json_response(text=json_text(msgspec.to_builtins(content)))


def refusal(kind: type[web.HTTPException], reason: str) -> web.HTTPException:
    """Return an HTTP error to raise; the page shows its reason."""
    return kind(text=json_text({'error': reason}), content_type='application/json')


def refusal_reason(error: web.HTTPException) -> str:
    """Return the reason of an error that `refusal` has made."""
    return str(json.loads(error.text or '')['error'])


def refuse_reserved(right: str, name: str) -> None:
    """Refuse to use a right on a name of a feature; the token grants no right for such names."""
    if missing_right((), right, name):
        raise refusal(web.HTTPForbidden, f"the swarm uses '{name}' internally; choose another name")


def json_value(text: str, what: str) -> object:
    """Parse a field that holds JSON as text; an empty text is null."""
    try:
        parsed: object = json.loads(text.strip() or 'null')
        # Python also reads NaN and Infinity, which are not JSON.
        json.dumps(parsed, allow_nan=False)
    except (ValueError, RecursionError) as error:
        reason = f'the {what} is not valid JSON (text needs double quotes): {error}'
        raise refusal(web.HTTPBadRequest, reason) from None
    return parsed


async def request_fields(request: web.Request, **kinds: type) -> dict[str, Any]:
    """
    Return the fields of the JSON object in a request.

    :param kinds: allowed fields and their types; `float` also accepts an integer, and `int` a
        whole number. A field that is null is left out.
    """
    if request.content_type != 'application/json':
        raise refusal(web.HTTPUnsupportedMediaType, 'the content type must be application/json')
    try:
        fields = json.loads((await request.text()).removeprefix('\ufeff'))
    except ValueError as error:
        raise refusal(web.HTTPBadRequest, f'invalid JSON: {error}') from None
    if not isinstance(fields, dict):
        raise refusal(web.HTTPBadRequest, 'send a JSON object')
    for name, given in list(fields.items()):
        if name not in kinds:
            known = ', '.join(kinds)
            raise refusal(web.HTTPBadRequest, f"there is no field '{name}'; use {known}")
        if given is None:
            del fields[name]
        elif kinds[name] is int and isinstance(given, float) and given.is_integer():
            fields[name] = int(given)
        # JavaScript writes 1.0 as 1.
        elif type(given) is not kinds[name] and (type(given), kinds[name]) != (int, float):
            raise refusal(web.HTTPBadRequest, f"'{name}' must be of type {kinds[name].__name__}")
    return fields
