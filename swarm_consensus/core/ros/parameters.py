"""
Turns declared parameters (core.base.parameter.Parameter) into ROS parameters of a node.

composition.value_check validates user values, so files and services produce the same errors. A
change by service is fully validated before any of it is applied. A parameter that is not tunable
can change only while the node is unconfigured, if at all.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
import difflib
import math
import sys

from rcl_interfaces.msg import (
    FloatingPointRange,
    IntegerRange,
    ParameterDescriptor,
    SetParametersResult,
)
from rclpy.node import Node
from rclpy.parameter import Parameter as RosParameter

from swarm_consensus.core.base.parameter import Parameter, Value
from swarm_consensus.core.ros.managed import StartError
from swarm_consensus.core.ros.patches.node_internals import set_empty_list
from swarm_consensus.core.settings.given_parameters import GivenParameters
from swarm_consensus.core.settings.value_check import check_value, describe_range, element_type

LISTS = {
    bool: RosParameter.Type.BOOL_ARRAY,
    int: RosParameter.Type.INTEGER_ARRAY,
    float: RosParameter.Type.DOUBLE_ARRAY,
    str: RosParameter.Type.STRING_ARRAY,
}
INT64_MAX = 2**63 - 1
# Parameters that rclpy declares by itself.
FOREIGN = ('use_sim_time', 'start_type_description_service')
FOREIGN_PREFIX = 'qos_overrides.'


class NodeParameters:
    """
    The declared parameters of one node and their current values.

    :param node: the node, created but not yet spinning.
    :param check: validates the values that a change by service would produce; returns an error
        message or ''.
    :param changed: called with the changed values after they are applied.
    :param frozen: returns whether non-tunable parameters are locked now; None makes them
        permanently read-only. Pass the lifecycle's "is configured" to allow changes after cleanup.
    """

    def __init__(
        self,
        node: Node,
        *,
        check: Callable[[Mapping[str, Value]], str] | None = None,
        changed: Callable[[Mapping[str, Value]], None] | None = None,
        frozen: Callable[[], bool] | None = None,
    ) -> None:
        self.values: dict[str, Value] = {}
        self._node = node
        self._check = check
        self._on_changed = changed
        self._is_frozen = frozen
        self._declared: dict[str, Parameter] = {}
        self._declaring = False
        # User overrides from files and the command line. rclpy has no public API for them that
        # handles empty lists and exposes undeclared names.
        self._overrides: dict[str, RosParameter] = node._parameter_overrides
        self._places = GivenParameters(node.get_fully_qualified_name(), sys.argv)
        node.add_pre_set_parameters_callback(self._before_set)
        node.add_on_set_parameters_callback(self._on_set)
        node.add_post_set_parameters_callback(self._after_set)

    def is_given(self, name: str) -> bool:
        """Return whether a file or the command line sets a parameter, declared or not."""
        return name in self._overrides

    def declare(self, parameters: Iterable[Parameter]) -> dict[str, Value]:
        """
        Declare parameters with descriptor, range and type, and apply the user's values.

        It may be called again for parameters whose names depend on earlier values, or on
        reconfiguration, when it returns the current values.

        :return: values of exactly these parameters, by name.
        :raises StartError: values are missing or invalid; the message lists each one.
        """
        values: dict[str, Value] = {}
        errors = []
        for parameter in parameters:
            if parameter.name in self._declared:
                values[parameter.name] = self.values[parameter.name]
                continue
            try:
                values[parameter.name] = check_value(parameter, self._given_value(parameter))
            except ValueError as error:
                errors.append(f'{self._places.location_of(parameter.name)}{error}')
                continue
            self._declare_one(parameter, values[parameter.name])
        self.values.update(values)
        if errors:
            raise StartError('wrong parameters:\n  ' + '\n  '.join(errors))
        return values

    def unknown(self) -> dict[str, str]:
        """Map each undeclared name that the user set to the closest declared name."""
        return {
            name: next(iter(difflib.get_close_matches(name, self._declared, 1, 0.7)), '')
            for name in self._overrides
            if name not in self._declared
            and name not in FOREIGN
            and not name.startswith(FOREIGN_PREFIX)
        }

    def warn_of_unknown(self) -> None:
        """Warn about unknown parameters; call this after all are declared."""
        for name, meant in self.unknown().items():
            hint = f'; did you mean {meant}?' if meant else ''
            self._node.get_logger().warning(f'unknown parameter {name} has no effect{hint}')

    def _given_value(self, parameter: Parameter) -> object:
        if parameter.name not in self._overrides:
            if parameter.required:
                absence = self._places.missing_hint()
                raise ValueError(f'{parameter.name} is not set{absence}. {parameter.description}')
            return parameter.default
        value = self._overrides[parameter.name].value
        if misread := self._places.describe_misread_value(parameter.name, value):
            raise ValueError(misread)
        if value is None and isinstance(parameter.default, list):
            return []  # rcl's parser gives an empty list no type, and so no value
        return value

    def _declare_one(self, parameter: Parameter, value: Value) -> None:
        self._declaring = True
        try:
            self._node.declare_parameter(
                parameter.name,
                # rclpy cannot infer the type of an empty list, so declare it by type.
                LISTS[element_type(parameter)] if value == [] else value,
                self._descriptor(parameter),
                ignore_override=True,
            )
            if value == []:
                # Declaring by type leaves the parameter unset, and a request that includes an unset
                # parameter returns no values, so `ros2 param dump` would print nothing.
                set_empty_list(self._node, parameter.name, LISTS[element_type(parameter)])
        finally:
            self._declaring = False
        self._declared[parameter.name] = parameter

    def _descriptor(self, parameter: Parameter) -> ParameterDescriptor:
        unit = f' [{parameter.unit}]' if parameter.unit else ''
        descriptor = ParameterDescriptor(
            name=parameter.name,
            description=parameter.description + unit,
            read_only=not parameter.tunable and self._is_frozen is None,
        )
        constraints = []
        if parameter.choices:
            constraints.append('one of ' + ', '.join(repr(c) for c in parameter.choices))
        if range_text := describe_range(parameter):
            constraints.append(range_text)
        if not parameter.tunable and self._is_frozen is not None:
            constraints.append('read at configure')
        descriptor.additional_constraints = '; '.join(constraints)
        low = parameter.minimum
        high = parameter.maximum
        if range_text and type(parameter.default) is float:
            descriptor.floating_point_range = [FloatingPointRange(from_value=low, to_value=high)]
        elif range_text and type(parameter.default) is int:
            descriptor.integer_range = [
                IntegerRange(
                    from_value=-INT64_MAX if math.isinf(low) else int(low),
                    to_value=INT64_MAX if math.isinf(high) else int(high),
                )
            ]
        return descriptor

    def _before_set(self, changes: list[RosParameter]) -> list[RosParameter]:
        # `ros2 param set` sends 2 as an integer, and rclpy rejects a type mismatch before
        # validation callbacks run.
        return [self._integers_as_floats(change) for change in changes]

    def _integers_as_floats(self, change: RosParameter) -> RosParameter:
        parameter = self._declared.get(change.name)
        if parameter is None or element_type(parameter) is not float:
            return change
        if change.type_ is RosParameter.Type.INTEGER:
            return RosParameter(change.name, value=float(change.value))
        if change.type_ is RosParameter.Type.INTEGER_ARRAY:
            return RosParameter(change.name, value=[float(one) for one in change.value])
        return change

    def _on_set(self, changes: list[RosParameter]) -> SetParametersResult:
        if self._declaring:
            return SetParametersResult(successful=True)
        after = dict(self.values)
        for change in changes:
            parameter = self._declared.get(change.name)
            if parameter is None:
                continue  # declared by rclpy itself
            if not parameter.tunable and (self._is_frozen is None or self._is_frozen()):
                how = (
                    'restart the node with the new value'
                    if self._is_frozen is None
                    else 'take the node through deactivate and cleanup, set it, and configure'
                )
                return SetParametersResult(
                    successful=False,
                    reason=f'{change.name} cannot change while the node is configured; {how}',
                )
            try:
                after[change.name] = check_value(parameter, change.value)
            except ValueError as error:
                return SetParametersResult(successful=False, reason=str(error))
        reason = self._check(after) if self._check is not None else ''
        return SetParametersResult(successful=not reason, reason=reason)

    def _after_set(self, changes: list[RosParameter]) -> None:
        if self._declaring:
            return
        changed = {
            change.name: check_value(self._declared[change.name], change.value)
            for change in changes
            if change.name in self._declared
        }
        if not changed:
            return
        self.values.update(changed)
        if self._on_changed is not None:
            self._on_changed(changed)
