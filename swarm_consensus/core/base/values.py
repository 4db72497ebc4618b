"""
Small immutable value objects, created by the dozen for every commit.

A frozen dataclass must bypass its own write protection in `__init__`, which makes it four times
slower than a mutable one. Each such class also compiles half a dozen functions on import, which
would take a third of a node's startup time. A `value` is therefore a `msgspec.Struct`: constructed,
compared and hashed in C, frozen at no cost and quick to define. It still looks like a frozen
dataclass to `fields`, `replace`, `asdict`, `is_dataclass` and the type checker.

A failing `isinstance` check against a Struct is six times slower than `type(x) is`, so code that
runs for every log entry uses the latter.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import MISSING, Field, dataclass, field
from types import new_class
from typing import TYPE_CHECKING, Any, TypeVar, dataclass_transform

import msgspec

# For the commit hot path, where `dataclasses.replace` is twenty times slower. This version may skip
# `__post_init__`.
if TYPE_CHECKING:
    from dataclasses import replace as replace
else:
    replace = msgspec.structs.replace

ClassT = TypeVar('ClassT')

# Attributes specific to the original class object; they are not copied to the Struct.
_NOT_TAKEN = ('__dict__', '__weakref__', '__orig_bases__', '__parameters__')
_DESCRIBED = ('__dataclass_fields__', '__dataclass_params__')


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def value(cls: type[ClassT]) -> type[ClassT]:
    """
    Create a value class, equivalent to `dataclass(frozen=True, slots=True)`.

    A subclass is a value only if it is also decorated. Methods must not call `super()`.

    :raises TypeError: if a field without a default follows one with a default, or a field disables
        `compare`, `repr` or `init`.
    """
    made = cls
    if not issubclass(cls, msgspec.Struct):
        bases = getattr(cls, '__orig_bases__', cls.__bases__)
        made = new_class(
            cls.__name__,
            (msgspec.Struct, *(base for base in bases if base is not object)),
            {'frozen': True},
            lambda namespace: namespace.update(_body(cls)),
        )
    for name in _DESCRIBED:
        setattr(made, name, _Description(made, name))
    return made


class OrderedValue(msgspec.Struct, order=True):
    """Base of values that compare field by field, as the entries of a heap do."""


class _Description:
    """
    Descriptor that builds the dataclass metadata on first access.

    Most classes never need it, and building it eagerly doubles their creation time.
    """

    def __init__(self, made: type, name: str) -> None:
        self._made = made
        self._name = name

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        # No methods are generated; this class only describes the fields.
        described: type = dataclass(init=False, repr=False, eq=False)(
            type(self._made.__name__, (), dict(_fields_of(self._made)))
        )
        for name in _DESCRIBED:
            setattr(self._made, name, getattr(described, name))
        return getattr(described, self._name)


def _body(cls: type) -> Iterator[tuple[str, Any]]:
    """Yield a class's attributes, with field defaults converted for a Struct."""
    for name, each in vars(cls).items():
        if not isinstance(each, Field):
            if name not in _NOT_TAKEN:
                yield name, each
            continue
        if not (each.compare and each.repr and each.init):
            raise TypeError(f'{cls.__name__}.{name} must not disable compare, repr or init')
        if each.default_factory is not MISSING:
            yield name, msgspec.field(default_factory=each.default_factory)
        elif each.default is not MISSING:
            yield name, each.default


def _fields_of(made: type) -> Iterator[tuple[str, Any]]:
    """Yield the fields of a Struct as dataclass attributes."""
    hints: dict[str, Any] = {}
    for base in reversed(made.__mro__):
        hints.update(vars(base).get('__annotations__', {}))
    names: tuple[str, ...] = made.__struct_fields__  # type: ignore[attr-defined]
    defaults: tuple[Any, ...] = made.__struct_defaults__  # type: ignore[attr-defined]
    yield '__annotations__', {name: hints[name] for name in names}
    # Without a docstring, `dataclass` would generate one from the signature.
    yield '__doc__', 'Fields.'
    for name, default in zip(names[len(names) - len(defaults) :], defaults, strict=True):
        if isinstance(default, type(_FACTORY)):
            yield name, field(default_factory=default.factory)
        else:
            yield name, default


class _Example(msgspec.Struct):
    made: list[int] = msgspec.field(default_factory=list)


# A Struct's wrapper for a default factory; its type has no public name.
(_FACTORY,) = _Example.__struct_defaults__


def is_immutable(cls: Any) -> bool:
    """Return whether a dataclass is frozen, or a `value`."""
    return issubclass(cls, msgspec.Struct) or cls.__dataclass_params__.frozen


def fields_of(instance: Any) -> dict[str, Any]:
    """Return the fields of a value, without the slow deep copy of `dataclasses.asdict`."""
    return msgspec.structs.asdict(instance)
