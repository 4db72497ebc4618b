"""
Settings are declared once, as the annotated fields of a `SettingsGroup`::

    class BeaconSettings(SettingsGroup):
        period_ns: Annotated[int, Option(0.1, 60.0, 's', tunable=True)] = SECOND
        '''Time between two flashes.'''
        color: Literal['red', 'green'] = 'red'
        '''Colour of the light.'''

Each field yields a `Parameter`, from which the ROS parameter, the key in swarm.yaml and the row in
the documentation are made. The string below a field is its description. A `Literal` or an `Enum`
lists the choices, a tuple is a list parameter, and a field `x_ns` is the parameter `x` in seconds.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from enum import Enum
from functools import cache
from itertools import pairwise
import linecache
import math
import sys
from typing import (
    Annotated,
    Any,
    ClassVar,
    Literal,
    Self,
    Union,
    dataclass_transform,
    get_args,
    get_origin,
    get_type_hints,
)

import msgspec

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value

# The supported ROS parameter types. A list parameter holds strings or floats.
Value = Union[bool, int, float, str, 'list[str]', 'list[float]']
# The reference of settings lists the keys of the main job first, and protocol constants last.
Tier = Literal['main', 'normal', 'expert']


@value
class Parameter:
    """
    One parameter of a node.

    :param name: ROS parameter name; a dot separates groups.
    :param default: value used if swarm.yaml does not set it; also determines the type (an empty
        list needs `element`).
    :param description: one sentence for users, without the unit.
    :param unit: SI unit or counted item ('s', 'ticks', 'bytes', ''), shown next to the value.
    :param minimum: smallest value allowed, for int and float (each element of a list).
    :param maximum: largest value allowed, for int and float (each element of a list).
    :param choices: the only values allowed, for str (each element of a list).
    :param element: type of a list's elements; needed only if the default is empty.
    :param tunable: whether `ros2 param set` may change it while the node is active.
    :param may_be_single: for a list, whether swarm.yaml may give one item without brackets.
    :param required: whether swarm.yaml must set it, because there is no sensible default.
    :param alike: whether all robots must have the same value, so swarm.yaml sets it once.
    :param file: whether the value names a file that must exist. In swarm.yaml, paths are relative
        to that file's directory, and `package://name/...` to a package's share directory.
    """

    name: str
    default: Value
    description: str
    unit: str = ''
    minimum: float = -math.inf
    maximum: float = math.inf
    choices: tuple[str, ...] = ()
    element: type = str
    tunable: bool = False
    required: bool = False
    alike: bool = False
    file: bool = False
    may_be_single: bool = False
    tier: Tier = 'normal'


# Compared by identity, because `Annotated` caches equal arguments and 1 == 1.0.
@dataclass(frozen=True, eq=False)
class Option:
    """
    The properties of a `Parameter` that do not follow from the field's name, type and default.

    :param name: name of the parameter, if it differs from the field's.
    :param words: for a bool field that users set by a word: the words for False and True.
    :param compared: whether running robots report it if their values differ; `alike` implies it.
        With `entries`, it covers the names and all their settings.
    :param entries: for a list of names: a prefix and the settings that each name has, as the
        parameters `<prefix>.<name>.<key>`.
    """

    minimum: float = -math.inf
    maximum: float = math.inf
    unit: str = ''
    name: str = ''
    tunable: bool = False
    required: bool = False
    alike: bool = False
    compared: bool = False
    file: bool = False
    may_be_single: bool = False
    words: tuple[str, ...] = ()
    entries: tuple[str, type[SettingsGroup]] | None = None
    tier: Tier = 'normal'


# Marks a field that is no parameter; the program computes it.
DERIVED = Option()


@dataclass_transform(frozen_default=True)
class SettingsGroup(msgspec.Struct, frozen=True):
    """
    Base of all declarations of settings. A subclass is a `value`; every field needs a default.

    :cvar prefix: start of the names of all its parameters.
    """

    prefix: ClassVar[str] = ''

    def __init_subclass__(cls) -> None:
        value(cls)

    @classmethod
    def parameters(cls) -> tuple[Parameter, ...]:
        """Return the parameters, in the order of the fields."""
        descriptions = _descriptions(cls.__module__)
        defaults = cls()
        return tuple(
            each.parameter(
                getattr(defaults, each.name), descriptions.get((cls.__name__, each.name), '')
            )
            for each in cls._fields()
        )

    @classmethod
    def entry_parameters(cls, values: Mapping[str, Any]) -> Iterator[Parameter]:
        """Yield the parameters of each name that the values list, such as each subject."""
        for each in cls._fields():
            if each.option.entries:
                prefix, group = each.option.entries
                keys = group.parameters()
                for name in values.get(each.key, ()):
                    yield from (replace(key, name=f'{prefix}.{name}.{key.name}') for key in keys)

    @classmethod
    def compared_values(cls, values: Mapping[str, Any]) -> dict[str, Any]:
        """Return the values that running robots compare, with lists as tuples."""
        found = {}
        for each in (each for each in cls._fields() if each.key in values):
            option = each.option
            given = values[each.key]
            if option.compared or option.alike:
                found[each.key] = sorted(given) if option.entries else given
            if option.entries:
                prefix, group = option.entries
                keys = [x.key for x in group._fields() if option.compared or x.option.compared]
                for path in (f'{name}.{key}' for name in given for key in keys):
                    if f'{prefix}.{path}' in values:
                        found[f'{each.key}.{path}'] = values[f'{prefix}.{path}']
        return {
            key: x if isinstance(x, (str, int, float)) else tuple(x) for key, x in found.items()
        }

    @classmethod
    def from_values(cls, values: Mapping[str, Any], prefix: str = '', /, **derived: Any) -> Self:
        """
        Return the settings for parameter values that `value_check` has accepted.

        A missing parameter has its default.

        :param prefix: precedes the parameter names in `values`, such as `subject.sign.`.
        :param derived: values of the fields marked `DERIVED`.
        """
        given = {
            each.name: each.read(values[prefix + each.key])
            for each in cls._fields()
            if prefix + each.key in values
        }
        return cls(**given, **derived)

    @classmethod
    @cache
    def _fields(cls) -> tuple[_Field, ...]:
        found = []
        for name, hint in get_type_hints(cls, include_extras=True).items():
            hint, option = get_args(hint) if get_origin(hint) is Annotated else (hint, Option())
            if option is not DERIVED and get_origin(hint) is not ClassVar:
                key = cls.prefix + (option.name or name.removesuffix('_ns'))
                found.append(_Field(name, key, hint, option))
        return tuple(found)


@value
class _Field:
    """A field of a `SettingsGroup`, and the name (`key`) of its parameter."""

    name: str
    key: str
    hint: Any
    option: Option

    def read(self, given: Any) -> Any:
        """Convert a parameter value to the field's type."""
        if self.name.endswith('_ns'):
            return round(given * 1e9)
        if self.option.words:
            return given == self.option.words[True]
        if get_origin(self.hint) is tuple:
            return tuple(map(get_args(self.hint)[0], given))
        return given if get_origin(self.hint) is Literal else self.hint(given)

    def parameter(self, default: Any, description: str) -> Parameter:
        option = self.option
        choices = option.words
        element = str
        if self.name.endswith('_ns'):
            default /= SECOND
        elif option.words:
            default = option.words[default]
        elif get_origin(self.hint) is tuple:
            default = list(default)
            element = get_args(self.hint)[0]
        elif get_origin(self.hint) is Literal:
            choices = get_args(self.hint)
        elif isinstance(default, Enum):
            choices = tuple(member.value for member in type(default))
            default = default.value
        return Parameter(
            name=self.key,
            default=default,
            description=description,
            unit=option.unit,
            minimum=option.minimum,
            maximum=option.maximum,
            choices=choices,
            element=element,
            tunable=option.tunable,
            required=option.required,
            alike=option.alike,
            file=option.file,
            may_be_single=option.may_be_single,
            tier=option.tier,
        )


@cache
def _descriptions(module: str) -> dict[tuple[str, str], str]:
    """Return the strings below a module's fields, by class and field; only the source has them."""
    namespace = vars(sys.modules[module])
    tree = ast.parse(''.join(linecache.getlines(namespace['__file__'], namespace)))
    found = {}
    for group in (node for node in tree.body if isinstance(node, ast.ClassDef)):
        for pair in pairwise(group.body):
            match pair:
                case ast.AnnAssign(target=ast.Name(name)), ast.Expr(ast.Constant(str(text))):
                    found[group.name, name] = ' '.join(text.split())
    return found
