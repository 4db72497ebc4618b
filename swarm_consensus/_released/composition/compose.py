"""Released import path, which copies of the launch files use."""

from swarm_consensus.core.settings.compose import compose
from swarm_consensus.views.view_spec import compose_view

__all__ = ['compose', 'compose_view']
