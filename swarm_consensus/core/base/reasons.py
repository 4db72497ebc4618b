"""Failure reasons that the client recognizes in responses; their text must not change."""

TOO_LARGE = 'the value is too large'
INACTIVE = 'the node is not active'
INTERRUPTED = 'the node was deactivated before it answered'
MAY_BE_DECIDED = 'it may yet be decided'
# Part of the refusal of a proposal that expected another revision.
OTHER_REVISION = 'stands at revision'
EXPIRED = (
    'the session of the request id has expired, or its outcome was given up: whether it was '
    'applied before is not known; now it was not'
)
