"""`make gazebo`: installs Gazebo and Mesa from conda-forge, unless a usable Gazebo is present."""

from __future__ import annotations

from pathlib import Path
import shutil
import subprocess
import sys

from swarm_consensus.simulation.gazebo import installation

TOOLS = ('micromamba', 'mamba', 'conda', 'pixi')
SERVER = ('gz-sim9', 'mesalib')
# The bindings get a separate environment, because the server is built for fewer Python versions.
BINDINGS = ('gz-transport14-python', 'gz-msgs11-python', f'python={installation.PYTHON}')


def install(tool: str, directory: Path, packages: tuple[str, ...]) -> Path:
    """Create the environment in `directory`, showing progress, and return its prefix."""
    if tool == 'pixi':
        subprocess.run([tool, 'init', '--channel', 'conda-forge', directory], check=True)
        manifest = '--manifest-path', directory / 'pixi.toml'
        subprocess.run([tool, 'add', *manifest, *packages], check=True)
        return directory / '.pixi' / 'envs' / 'default'
    channel = '--override-channels', '--channel', 'conda-forge'
    subprocess.run(
        [tool, 'create', '--yes', '--prefix', directory, *channel, *packages], check=True
    )
    return directory


def main() -> int:
    """Install Gazebo if necessary; returns the exit code."""
    try:
        installation.find()
        return 0
    except installation.NotInstalledError as error:
        problem = error.reason
    except ValueError as error:
        print(error, file=sys.stderr)
        return 2
    tool = next(filter(shutil.which, TOOLS), None)
    if tool is None:
        print(
            f'{problem}. Install Gazebo 8 or later with its Python bindings (gazebosim.org),\n'
            f'or put one of {", ".join(TOOLS)} on the PATH and run this command again.',
            file=sys.stderr,
        )
        return 2
    link = installation.LOCAL
    print(f'{problem}. Installing Gazebo 9 and Mesa with {tool} into {link}:')
    print('about 1 GB to download, and 3 GB on disk.', flush=True)
    # The link is made last, so an interrupted installation is never used.
    directory = link.with_name('gazebo-environment')
    link.unlink(missing_ok=True)
    if directory.exists():
        shutil.rmtree(directory)
    directory.mkdir(parents=True)
    try:
        server = install(tool, directory / 'server', SERVER)
        bindings = install(tool, directory / 'bindings', BINDINGS)
        (server / installation.BINDINGS).symlink_to(bindings)
        link.symlink_to(server)
    except subprocess.CalledProcessError:
        print(
            f'{tool} failed, see above. If it found no packages for Python {installation.PYTHON}, '
            'run `make clean`, then this command with PYTHON=python3.11.',
            file=sys.stderr,
        )
        return 1
    return 0


if __name__ == '__main__':
    sys.exit(main())
