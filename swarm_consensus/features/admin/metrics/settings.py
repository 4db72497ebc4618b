"""The settings of the metrics endpoint."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.parameter import Option
from swarm_consensus.core.settings.consensus import FeatureSettings

PORT_MAX = 65_535


class MetricsSettings(FeatureSettings):
    """The parameters of consensus_node for monitoring."""

    metrics_port: Annotated[int, Option(0, PORT_MAX)] = 0
    """TCP port of `/metrics`, `/healthz` and `/livez`. 0: no endpoint. It replaces the port that
    `metrics.first_port` gives this robot."""
    metrics_address: str = '127.0.0.1'
    """IP address on which the endpoint listens. It replaces `metrics.address`."""
