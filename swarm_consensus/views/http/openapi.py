"""
Makes the OpenAPI document from the operations.

msgspec makes the schemas. The OpenAPI libraries for aiohttp need pydantic or marshmallow instead.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
import inspect
from typing import Annotated, Any

import msgspec

from swarm_consensus.views.http.call import KEY_HEADER
from swarm_consensus.views.http.operation import JSON_TYPE, ApiOperation
from swarm_consensus.views.http.problems import PROBLEM_TYPE, ProblemCode, ProblemDocument
from swarm_consensus.views.http.resources.answers import stream_answers
from swarm_consensus.views.http.resources.events import (
    LAST_EVENT_HEADER,
    STREAM_TYPE,
    EventId,
    stream_events,
)
from swarm_consensus.views.http.resources.history import export_history
from swarm_consensus.views.work_record.csv_export import CSV_TYPE

_DESCRIPTION = (
    'Tasks, missions and controls of a robot swarm. Any server of a swarm gives the same answers. '
    'Later releases may add fields to responses, and error codes.'
)
_BODY_ERRORS = (ProblemCode.REQUEST_TIMEOUT, ProblemCode.TOO_LARGE, ProblemCode.NOT_JSON)
_CHANGE_ERRORS = (
    ProblemCode.NAME_IN_USE,
    ProblemCode.WRONG_STATE,
    ProblemCode.SWARM_FULL,
    ProblemCode.OUTCOME_UNKNOWN,
)
_Key = Annotated[str, msgspec.Meta(description='Equal requests with one key are applied once.')]


def openapi_document(operations: Iterable[ApiOperation], *, public: bool) -> dict[str, Any]:
    """Return the document; `public` says whether reads need no token."""
    schemas = _Schemas()
    paths: dict[str, dict[str, Any]] = defaultdict(dict)
    for each in operations:
        described = _operation(each, schemas)
        if public and each.method == 'GET':
            described['security'] = [{}, {'token': []}]
        paths[each.path][each.method.lower()] = described
    return {
        'openapi': '3.1.0',
        'info': {'title': 'swarm_consensus API', 'version': '1', 'description': _DESCRIPTION},
        'paths': dict(paths),
        'security': [{'token': []}],
        'components': {
            'schemas': schemas.components,
            'securitySchemes': {'token': {'type': 'http', 'scheme': 'bearer'}},
        },
    }


class _Schemas:
    """Makes JSON schemas, and collects the components to which they refer."""

    def __init__(self) -> None:
        self.components: dict[str, Any] = {}

    def of(self, kind: Any) -> dict[str, Any]:
        (schema,), components = msgspec.json.schema_components(
            [kind], ref_template='#/components/schemas/{name}'
        )
        for component in components.values():
            # Only the bodies of requests forbid unknown fields.
            if component.get('additionalProperties') is False:
                _allow_null(component)
        self.components |= components
        return schema

    def content(self, media_type: str, kind: Any) -> dict[str, Any]:
        return {media_type: {'schema': self.of(kind)}}


def _allow_null(body: dict[str, Any]) -> None:
    """Let each optional field of a body be null, as lenient_json.py does."""
    for name, field in body.get('properties', {}).items():
        if name in body['required']:
            continue
        if 'anyOf' in field and {'type': 'null'} not in field['anyOf']:
            field['anyOf'].append({'type': 'null'})
        elif 'type' in field:
            field['type'] = [field['type'], 'null']
        if 'enum' in field:
            field['enum'].append(None)


def _operation(operation: ApiOperation, schemas: _Schemas) -> dict[str, Any]:
    text = inspect.getdoc(operation.handler) or ''
    rights = ', '.join(f'`{each}`' for each in operation.rights)
    described = {
        'operationId': operation.handler.__name__,
        'tags': [operation.handler.__module__.rpartition('.')[2]],
        'summary': text.partition('.')[0],
        'description': f'{text}\n\nRights: {rights}.',
        'parameters': list(_parameters(operation, schemas)),
        'responses': _successes(operation, schemas) | _errors(operation, schemas),
    }
    if body := operation.types.get('body'):
        described['requestBody'] = {
            'required': any(field.required for field in msgspec.structs.fields(body)),
            'content': schemas.content(JSON_TYPE, body),
        }
    return described


def _parameters(operation: ApiOperation, schemas: _Schemas) -> Iterator[dict[str, Any]]:
    for name, parameter in operation.parameters.items():
        schema = schemas.of(operation.types[name])
        if f'{{{name}}}' in operation.path:
            yield {'name': name, 'in': 'path', 'required': True, 'schema': schema}
        else:
            yield {'name': name, 'in': 'query', 'schema': schema | {'default': parameter.default}}
    if operation.takes_key:
        yield {'name': KEY_HEADER, 'in': 'header', 'schema': schemas.of(_Key)}
    if operation is stream_events:
        yield {'name': LAST_EVENT_HEADER, 'in': 'header', 'schema': schemas.of(EventId)}


def _successes(operation: ApiOperation, schemas: _Schemas) -> dict[str, Any]:
    if operation in (stream_events, stream_answers):
        return {'200': {'description': 'The events.', 'content': schemas.content(STREAM_TYPE, Any)}}
    if operation is export_history:
        return {'200': {'description': 'The rows.', 'content': schemas.content(CSV_TYPE, str)}}
    content = schemas.content(JSON_TYPE, operation.types['return'])
    if operation.method != 'PUT':
        return {'200': {'description': 'Success.', 'content': content}}
    return {
        '200': {'description': 'An equal request has created it before.', 'content': content},
        '201': {'description': 'This request has created it.', 'content': content},
    }


def _errors(operation: ApiOperation, schemas: _Schemas) -> dict[str, Any]:
    impossible = {ProblemCode.METHOD_NOT_ALLOWED}
    if 'body' not in operation.types:
        impossible.update(_BODY_ERRORS)
    if operation.method == 'GET':
        impossible.update(_CHANGE_ERRORS)
    texts = defaultdict(list)
    for code in ProblemCode:
        if code not in impossible:
            texts[str(code.status)].append(f'`{code.text}`: {code.title}.')
    content = schemas.content(PROBLEM_TYPE, ProblemDocument)
    return {status: {'description': ' '.join(x), 'content': content} for status, x in texts.items()}
