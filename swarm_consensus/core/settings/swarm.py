"""The validated content of a swarm.yaml: plain values, with defaults left to the nodes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from pathlib import Path

from swarm_consensus.core.base.values import value
from swarm_consensus.core.settings.parameter import Value


@value
class NetworkSettings:
    """
    Network settings; the fields are the keys of `NETWORK_PARAMETERS`.

    :param domain_id: ROS domain id; -1 takes it from the environment.
    """

    domain_id: int
    discovery: str
    static_peers: tuple[str, ...]
    interface: str
    middleware: str
    transport: str


@value
class Inference:
    """
    One inference_node or agent_node of a robot.

    :param name: node name, unique within the robot.
    :param parameters: parameters set in the file, with file paths made absolute.
    """

    name: str
    parameters: Mapping[str, Value]


@value
class Robot:
    """
    One robot.

    :param namespace: absolute namespace, such as '/robot_1'.
    :param consensus: values of `CONSENSUS_PARAMETERS`, merged from the common and per-robot
        settings.
    :param worker: merged values of `NAV_WORKER_PARAMETERS`; None if there is no nav_worker.
    :param gate: merged values of `VELOCITY_GATE_PARAMETERS`; None if there is no velocity_gate.
    :param judges: the robot's agent nodes.
    """

    name: str
    namespace: str
    consensus: Mapping[str, Value]
    inference: tuple[Inference, ...]
    worker: Mapping[str, Value] | None = None
    gate: Mapping[str, Value] | None = None
    judges: tuple[Inference, ...] = ()


@value
class Swarm:
    """
    A swarm configuration that has passed all consistency checks.

    :param file: path of the swarm.yaml.
    :param storage_folder: absolute path; '' for the user's state directory.
    :param storage_on_damage: action to take if a log is damaged; '' for the default.
    :param keys_folder: absolute path; '' for a swarm without keys.
    :param topics: values of `TOPIC_PARAMETERS`, by `graph_name.Name.key`.
    :param subjects: values of `SUBJECT_PARAMETERS`, by subject.
    :param guests: robots that are not listed in the file; they use the common settings.
    :param simulation: values of `SIMULATION_PARAMETERS`.
    :param streams: values of `STREAM_PARAMETERS`, by stream.
    :param memories: values of `MEMORY_KIND_PARAMETERS`, by kind.
    :param agents: values of `AGENT_PARAMETERS`.
    """

    name: str
    file: Path
    robots: tuple[Robot, ...]
    network: NetworkSettings
    storage_folder: str
    storage_on_damage: str
    keys_folder: str
    topics: Mapping[str, Mapping[str, Value]]
    subjects: Mapping[str, Mapping[str, Value]]
    guests: tuple[Robot, ...] = ()
    simulation: Mapping[str, Value] = field(default_factory=dict)
    streams: Mapping[str, Mapping[str, Value]] = field(default_factory=dict)
    memories: Mapping[str, Mapping[str, Value]] = field(default_factory=dict)
    agents: Mapping[str, Value] = field(default_factory=dict)

    def robot(self, name: str) -> Robot:
        """
        Return a robot or guest by name.

        :raises KeyError: the swarm has no such robot.
        """
        return {robot.name: robot for robot in (*self.robots, *self.guests)}[name]
