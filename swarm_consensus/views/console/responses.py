"""The JSON responses and errors of /api/."""

from __future__ import annotations

import json

from aiohttp import web
import msgspec

from swarm_consensus.core.base.json_text import json_text


def json_response(content: object) -> web.Response:
    """Return a JSON response; dataclasses become objects and non-finite numbers null."""
    return web.json_response(text=json_text(msgspec.to_builtins(content)))


def refusal(kind: type[web.HTTPException], reason: str) -> web.HTTPException:
    """Return an HTTP error to raise; the page shows its reason."""
    return kind(text=json_text({'error': reason}), content_type='application/json')


def refusal_reason(error: web.HTTPException) -> str:
    """Return the reason of an error that `refusal` has made."""
    return str(json.loads(error.text or '')['error'])
