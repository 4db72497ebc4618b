"""The client reference page matches the docstrings."""

from __future__ import annotations

from pathlib import Path

from swarm_consensus.client.reference import reference


def test_client_reference_page_is_up_to_date(repository: Path) -> None:
    """If this fails, run `python tools/generate_client.py`."""
    assert (repository / 'docs' / 'client.md').read_text() == reference()


def test_the_page_shows_how_to_connect() -> None:
    page = reference()
    assert "### `SwarmClient.connect(robot='', *, namespace='', timeout=" in page
    assert ', **options)`' in page
    assert '### `SwarmClient(node, ' in page
