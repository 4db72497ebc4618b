"""Manifest of searches and second looks."""

from typing import Any

from swarm_consensus.core import manifest
from swarm_consensus.core.base.graph.access import LOOK, NameSpace, Right, Use, offer
from swarm_consensus.core.base.graph.name import service
from swarm_consensus.core.base.graph.reserved import ReservedName

# The first format that has searches.
FORMAT = 23
# The number of `SearchCommand` in the log.
COMMAND = 21

_READ = Right('read_searches', Use.PUBLIC, 'See searches and questions; their images need `look`.')
_START = Right('start_search', Use.CHANGE, 'Start a search.', 'label')
_CANCEL = Right('cancel_search', Use.CHANGE, 'Cancel any search.')
_ANSWER = Right('answer_question', Use.CHANGE, 'Answer a question about an uncertain object.')


def _needed(core: Any) -> bool:
    table = core.state.of(core.state.types[COMMAND])
    return bool(core.config.features['search'].second_look or table.count)


MANIFEST = manifest.Manifest(
    name='search',
    requires=('objects', 'recall', 'site', 'tasks'),
    findings='finding_kinds',
    consensus_settings=manifest.NodeSettings('settings:SearchSettings'),
    commands=(manifest.LogCommandKind(COMMAND, 'protocol.table:SearchTable', format=FORMAT),),
    runtime=(
        manifest.RuntimePart(
            'runtime:SearchFeature', requests=('messages:SearchInput',), needed=_needed
        ),
    ),
    part=manifest.Part('node.services:SearchServices'),
    client=manifest.ClientAttribute(
        'search',
        'client:SearchMethods',
        'client:AsyncioSearchMethods',
        title='Searches and questions',
        exports=(
            'client:SearchChange,SearchList,SearchRun',
            'listing:QuestionState,SearchGap,SearchState',
            'protocol.rows:QuestionImage,QuestionPhase,SearchGrid,SearchPhase,SeenObject',
        ),
    ),
    verbs=(manifest.Verb('search', 'cli.search'), manifest.Verb('questions', 'cli.questions')),
    schema='checks:SCHEMA',
    reserved=(ReservedName(NameSpace.TASK, 'look/question_<number>/...', _CANCEL),),
    names=(
        service(
            'list_searches',
            'ListSearches',
            'List searches and questions.',
            stations=offer(_READ, LOOK.when(lambda r: r.images)),
        ),
        service(
            'change_search',
            'ChangeSearch',
            'Start or cancel a search, or answer a question.',
            stations=offer(
                _START.when(lambda r: r.operation == r.START),
                _CANCEL.when(lambda r: r.operation == r.CANCEL),
                _ANSWER.when(lambda r: r.operation == r.ANSWER),
                caller='operator_name',
            ),
        ),
    ),
)
