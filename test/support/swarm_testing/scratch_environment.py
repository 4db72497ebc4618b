"""Virtual environments for tools that are too large for ours, or that conflict with it."""

from __future__ import annotations

from pathlib import Path
import subprocess
import sys

from swarm_testing.environment import without_bootstrap


def run(*command: object) -> str:
    """Run a program in another environment and return its output; show it all on failure."""
    done = subprocess.run(
        [str(part) for part in command], env=without_bootstrap(), capture_output=True, text=True
    )
    assert done.returncode == 0, f'{command} gave {done.returncode}:\n{done.stdout}{done.stderr}'
    return done.stdout


def scratch_python(directory: Path, *requirements: str, base: str = sys.executable) -> Path:
    """Create an environment with these packages from the index, and return its interpreter."""
    python = directory / 'bin' / 'python'
    run(base, '-m', 'venv', '--without-pip', directory)
    run(sys.executable, '-m', 'pip', '--python', python, 'install', '--no-compile', *requirements)
    return python
