"""Derives the shared models of a robot from `exchange` in the section `inference` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.settings.draft import Setting, SwarmDraft, text
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.schema import YamlSchema
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values


def _shared_models_agree(draft: SwarmDraft) -> Iterator[Problem]:
    """Check that each exchange name refers to only one model file per robot."""
    for robot in draft.robots:
        files: dict[str, Setting] = {}
        for node in robot.nodes['inference']:
            exchange, model = node.settings.get('exchange'), node.settings.get('model')
            if exchange is None or model is None or not text(exchange):
                continue
            first = files.setdefault(text(exchange), model)
            if text(first) != text(model):
                yield Problem(
                    model.line,
                    f'{model.path} is "{text(model)}", but `exchange: {text(exchange)}` shares '
                    f'"{text(first)}" in line {first.line}; give each model a name of its own',
                )


def _models(swarm: Swarm, robot: Robot) -> Values:
    """Return the parameters for a robot's shared models, listing each model once."""
    shared: dict[str, str] = {}
    trials: list[str] = []
    for inference in robot.inference:
        name = str(inference.parameters.get('exchange', ''))
        if name:
            shared.setdefault(name, str(inference.parameters['model']))
            trials.append(f'{name}/{inference.name}')
    if not shared:
        return {}
    return {'models': list(shared), 'model_files': list(shared.values()), 'model_trials': trials}


SCHEMA = YamlSchema(
    checks=(_shared_models_agree,),
    consensus=_models,
    owned=dict.fromkeys(('models', 'model_files', 'model_trials'), 'inference.exchange'),
)
