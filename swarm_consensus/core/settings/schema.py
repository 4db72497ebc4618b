"""The schema of swarm.yaml: its sections, their purpose and their parameters."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.settings import LABELS_FILE, SUBJECT_PARAMETERS
from swarm_consensus.core.graph.renaming import TOPIC_PARAMETERS
from swarm_consensus.core.settings.consensus_parameters import CONSENSUS_PARAMETERS
from swarm_consensus.core.settings.network_parameters import (
    KEYS_PARAMETERS,
    NETWORK_PARAMETERS,
    STORAGE_PARAMETERS,
)
from swarm_consensus.core.settings.parameter import Parameter
from swarm_consensus.features.agents.judge.settings import JUDGE_PARAMETERS
from swarm_consensus.features.agents.settings import AGENT_PARAMETERS
from swarm_consensus.features.event_log.settings import STREAM_PARAMETERS
from swarm_consensus.features.recall.settings import MEMORY_KIND_PARAMETERS
from swarm_consensus.features.stop.settings import GATE_ENABLED, VELOCITY_GATE_PARAMETERS
from swarm_consensus.features.tasks.worker.settings import NAV_WORKER_PARAMETERS, WORKER_TYPE
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.simulation.node.parameters import SIMULATION_PARAMETERS

ROBOTS = Parameter(
    'robots',
    3,
    'The number of robots (named robot_1, robot_2, ...), their names, or a mapping for each.',
    minimum=1,
    maximum=1000,
)


@value
class Section:
    """
    A mapping of swarm.yaml whose keys are parameters.

    :param where: name of the section in errors and documentation.
    :param owned: parameters that are set automatically, each with the swarm.yaml key it derives
        from.
    """

    where: str
    description: str
    parameters: tuple[Parameter, ...]
    owned: Mapping[str, str] = field(default_factory=dict)

    def writable(self) -> tuple[Parameter, ...]:
        """Return the parameters that the file may set."""
        return tuple(p for p in self.parameters if p.name not in self.owned)


NETWORK = Section('network', 'How the robots find each other.', NETWORK_PARAMETERS)
STORAGE = Section('storage', 'Where robots keep their data.', STORAGE_PARAMETERS)
KEYS = Section('keys', 'Keys with which robots sign their messages.', KEYS_PARAMETERS)
CONSENSUS = Section(
    'consensus',
    'Parameters of consensus_node.',
    CONSENSUS_PARAMETERS,
    {
        'swarm': 'swarm',
        'robot': 'robots',
        'robots': 'robots',
        'members_commands': 'robots',
        'weights': 'consensus.weight',
        'subjects': 'subjects',
        'streams': 'streams',
        'memory_kinds': 'memories',
        'storage_folder': 'storage.folder',
        'storage_on_damage': 'storage.on_damage',
        'keys_folder': 'keys.folder',
        'models': 'inference.exchange',
        'model_files': 'inference.exchange',
        'model_trials': 'inference.exchange',
    },
)
INFERENCE = Section(
    'inference', 'One inference_node for each entry.', INFERENCE_PARAMETERS, {'robot': 'robots'}
)
JUDGE = Section(
    'judges',
    'Language models that judge a subject: one agent_node for each entry.',
    JUDGE_PARAMETERS,
    {'robot': 'robots', 'labels': 'subjects.<name>.labels'},
)
WORKER = Section(
    'worker',
    'Who carries out the tasks of the robots; parameters of nav_worker.',
    (WORKER_TYPE, *NAV_WORKER_PARAMETERS),
    {'robot': 'robots'},
)
GATE = Section(
    'velocity_gate',
    'The gate that holds each robot while a stop holds.',
    (GATE_ENABLED, *VELOCITY_GATE_PARAMETERS),
)
TOPIC = Section('topics.<key>', 'Other names and QoS of topics.', TOPIC_PARAMETERS)
SIMULATION = Section(
    'simulation',
    'The simulated world, in MuJoCo (`swarm sim FILE --ros`) and in Gazebo (`--gazebo`).',
    SIMULATION_PARAMETERS,
    {'robots': 'robots', 'namespaces': 'robots'},
)
SUBJECT = Section(
    'subjects.<name>',
    'What robots decide on, and how.',
    (SUBJECT_PARAMETERS[0], LABELS_FILE, *SUBJECT_PARAMETERS[1:]),
)
STREAM = Section(
    'streams.<name>',
    'Streams of the event log, which each robot keeps on its disk.',
    STREAM_PARAMETERS,
)
AGENTS = Section('agents', 'What language models may change through `swarm mcp`.', AGENT_PARAMETERS)
MEMORY = Section(
    'memories.<kind>',
    'What may leave a robot of what it remembers, and when it is forgotten; for each kind.',
    MEMORY_KIND_PARAMETERS,
)

SECTIONS = (
    *(NETWORK, STORAGE, KEYS, TOPIC, CONSENSUS, INFERENCE, JUDGE, WORKER, GATE, SIMULATION),
    *(SUBJECT, STREAM, MEMORY, AGENTS),
)

TOP_KEYS = (
    'swarm',
    'robots',
    'network',
    'storage',
    'keys',
    'topics',
    'consensus',
    'inference',
    'judges',
    'worker',
    'velocity_gate',
    'simulation',
    'subjects',
    'streams',
    'memories',
    'agents',
)
ROBOT_KEYS = ('name', 'namespace', 'consensus', 'inference', 'judges', 'worker', 'velocity_gate')


def home_of(key: str) -> str:
    """Return the section that a key belongs to, or the empty string."""
    for section in (
        *(SUBJECT, NETWORK, STORAGE, CONSENSUS, INFERENCE, JUDGE, WORKER, GATE, SIMULATION),
        *(STREAM, MEMORY, AGENTS),
    ):
        if any(parameter.name == key for parameter in section.writable()):
            return section.where
    return ''
