"""
Tools of a model: async functions with a docstring and annotated parameters.

A model's request is untrusted data. It can call only the tools in a table, by name and with
correctly typed arguments; any other request gets a description of the correct usage.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Mapping
from functools import partial
import inspect
import json
from typing import Any

import msgspec

from swarm_consensus.missions import ActivityError

Function = Callable[..., Awaitable[object]]


class Tool:
    """
    A function exposed to models.

    :param given: leading arguments that the model does not choose.
    :ivar description: description for the model, with the parameter types as a JSON schema.
    """

    def __init__(self, function: Function, *given: object) -> None:
        self._call = partial(function, *given)
        name = function.__name__
        fields: list[Any] = [
            (each.name, each.annotation, *([] if each.default is each.empty else [each.default]))
            for each in inspect.signature(self._call, eval_str=True).parameters.values()
        ]
        self._arguments = msgspec.defstruct(name, fields, forbid_unknown_fields=True)
        schema = msgspec.json.schema_components([self._arguments])[1][name]
        self.description = {
            'name': name,
            'description': inspect.getdoc(function) or '',
            'parameters': {key: schema[key] for key in ('type', 'properties', 'required')},
        }

    async def __call__(self, arguments: object) -> object:
        """
        Call the function.

        :raises ValueError: the arguments do not match the function's signature.
        """
        given = msgspec.convert(arguments, self._arguments, strict=False)
        return await self._call(**msgspec.structs.asdict(given))


def toolbox(functions: Iterable[Function], *given: object) -> dict[str, Tool]:
    """Return tools keyed by name."""
    return {function.__name__: Tool(function, *given) for function in functions}


async def use(tools: Mapping[str, Tool], name: str, arguments: object) -> str:
    """Run a model's tool call and return the result or error text for the model."""
    if name not in tools:
        return f"there is no tool '{name}'; there are: {', '.join(tools)}"
    try:
        result = await tools[name](arguments)
    except ValueError as error:
        takes = json.dumps(tools[name].description['parameters'])
        return f'nothing was done: {error}; {name} takes {takes}'
    except ActivityError as error:
        return f'it failed: {error}'
    return result if isinstance(result, str) else json.dumps(result, ensure_ascii=False)


def cut(text: str, bytes_max: int) -> str:
    """Truncate a text to at most `bytes_max` bytes of JSON."""
    while (size := len(json.dumps(text, ensure_ascii=False).encode())) > bytes_max:
        text = text[: len(text) * bytes_max // size]
    return text
