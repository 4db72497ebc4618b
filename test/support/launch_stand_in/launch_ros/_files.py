"""Temporary parameter files."""

from tempfile import NamedTemporaryFile


def temporary_file(content: str) -> str:
    with NamedTemporaryFile('w', prefix='launch_params_', delete=False) as file:
        file.write(content)
    return file.name
