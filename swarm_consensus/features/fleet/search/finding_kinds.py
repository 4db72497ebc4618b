"""The kinds of findings of the feature `search`."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

QUESTION_WAITING = FindingKind(
    'question-waiting',
    FindingGroup.SCHEDULES,
    meaning='the robots could not settle a [question](search.md) about an object',
    fix='answer in the dashboard, or with `swarm questions`',
    button='showQuestions',
)
SEARCH_STALLED = FindingKind(
    'search-stalled',
    FindingGroup.SCHEDULES,
    meaning='no robot works on a [search](search.md)',
    fix='make the search area accessible; provide an idle worker on a robot with detections and '
    '`tracks_camera_info`',
    button='showSearches',
)
