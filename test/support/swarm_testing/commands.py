"""Runs the `swarm` command in the test process, which avoids the slow Python startup."""

from __future__ import annotations

from contextlib import redirect_stderr, redirect_stdout
import io

from swarm_consensus.cli.main import main


def swarm(*words: str) -> tuple[int, str, str]:
    """Run `swarm` with these arguments; return the exit code, stdout and stderr."""
    out, errors = io.StringIO(), io.StringIO()
    with redirect_stdout(out), redirect_stderr(errors):
        code = main(list(words))
    return code, out.getvalue(), errors.getvalue()
