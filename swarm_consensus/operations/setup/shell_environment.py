"""
Writes `env.sh`, which gives the user's own nodes the middleware settings of a swarm.yaml.

The files name no absolute path and suit each supported distribution, so they can be copied to the
robots. Each starts with a comment that marks it as replaceable.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
import os
from pathlib import Path
import shlex

from swarm_consensus.core.base.owners import chown_to_directory_owner
from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.storage.files import atomic_write

_MARK = 'Written by `swarm init`, which may replace this file.'
_SCRIPT = 'env.sh'
# These would add other hosts or interfaces to those of swarm.yaml.
_OVERRIDING = (
    'ROS_STATIC_PEERS',
    'ROS_LOCALHOST_ONLY',
    'ROS2_EASY_MODE',
    *middleware.FASTDDS_PROFILES,
)
# Prints the Fast DDS libraries of the active Python environment. Version 2 is named libfastrtps.
_LIST_WHEELS = (
    'ls "$(dirname -- "$(command -v python3)")/../lib" 2>/dev/null | grep -E "^libfast(dds|rtps)"'
)
# The file replaces the default configuration of rmw_zenohd, so it repeats what ROS needs of that.
_ZENOH_ROUTER = f"""// {_MARK}
{{
  mode: "router",
  listen: {{endpoints: ["tcp/localhost:7447"]}},
  scouting: {{multicast: {{enabled: false}}}},
  timestamping: {{enabled: true}},
  queries_default_timeout: 600000,
}}
"""


def script_path(swarm_file: Path) -> Path:
    """Return `env.sh`; `NAME.env.sh` if that may belong to another swarm or to the user."""
    usual = swarm_file.with_name(_SCRIPT)
    if swarm_file.stem == 'swarm' and _is_replaceable(usual):
        return usual
    return swarm_file.with_name(f'{swarm_file.stem}.{_SCRIPT}')


def _is_replaceable(path: Path) -> bool:
    """Return whether a path is free, or holds a file that this module has written."""
    if path.is_file():
        return os.access(path, os.R_OK) and _MARK.encode() in path.read_bytes()
    return not (path.exists() or path.is_symlink())


def source_command(swarm_file: Path) -> str:
    """Return the command that applies the script in the directory of a swarm.yaml."""
    name = script_path(swarm_file).name
    return f'source {shlex.quote(f"./{name}" if name.startswith("-") else name)}'


def write_environment(swarm: Swarm) -> Path:
    """
    Write or replace the script and its files, and return the path of the script.

    :raises ValueError: a file of the user has one of the names.
    :raises OSError: a file cannot be written; the new ones are then removed.
    """
    files = environment_files(swarm)
    for path in files:
        if not _is_replaceable(path):
            raise ValueError(f'{path} exists already, and is not from `swarm init`; rename it')
    with ExitStack() as undo:
        for path, content in files.items():
            if not path.exists():
                undo.callback(path.unlink, missing_ok=True)
            # A node that starts meanwhile must not read half a profile.
            with atomic_write(path, shared=True) as file:
                file.write(content.encode())
            chown_to_directory_owner(path)
        undo.pop_all()
    return script_path(swarm.file)


def environment_files(swarm: Swarm) -> dict[Path, str]:
    """Return the content of the script, and of the files that it names."""
    network = swarm.network
    with _without_shell():
        variables = middleware.environment(network)
        profiles = middleware.files(network)
    # The router would apply this too. Without it, a node of rmw_zenoh_cpp is on loopback already.
    variables.pop('ZENOH_CONFIG_OVERRIDE', None)
    script = script_path(swarm.file)
    files = {}
    lines = [f'unset {" ".join(_OVERRIDING)}']
    lines += [f'export {name}={shlex.quote(text)}' for name, text in variables.items()]
    if profiles:
        profile = script.with_suffix('.fastdds.xml')
        declaration, _, body = next(iter(profiles.values())).partition('\n')
        files[profile] = f'{declaration}\n<!-- {_MARK} -->\n{body}'
        lines += _fastdds_lines(profile)
    if middleware.in_use(network) == 'rmw_zenoh_cpp' and not network.open:
        router = script.with_suffix('.zenoh.json5')
        files[router] = _ZENOH_ROUTER
        lines.append(f'export ZENOH_ROUTER_CONFIG_URI={_in_directory(router)}')
    head = [
        f'# {_MARK}',
        '# Source it after ROS, in each shell that starts your drivers and nodes.',
        '# Write it again with `swarm init --env` when `network` changes.',
        *(_directory_lines(files) if files else ()),
    ]
    return {script: '\n'.join([*head, *lines, 'unset swarm_directory\n']), **files}


def _directory_lines(files: Iterable[Path]) -> list[str]:
    """Return the lines that find the files. Without its profile, DDS would use all interfaces."""
    # Bash and zsh tell the path of a sourced script; in other shells, it must be in this directory.
    lines = [
        'swarm_directory=$(dirname -- "$(realpath -- "${BASH_SOURCE:-$0}")")',
        '[ -n "${BASH_SOURCE:-}${ZSH_VERSION:-}" ] || swarm_directory=$PWD',
    ]
    for path in map(_in_directory, files):
        lines.append(f'[ -r {path} ] || {{ echo cannot read {path} >&2; return 1; }}')
    return lines


def _fastdds_lines(profile: Path) -> list[str]:
    new, old = middleware.FASTDDS_PROFILES
    return [
        'export SKIP_DEFAULT_XML_FILE=1',
        f'export {new}={_in_directory(profile)}',
        '# Jazzy reads only the old variable, of which later distributions warn.',
        '# Wheels set no ROS_DISTRO. If the distribution is unknown, both variables are set.',
        f'case ${{ROS_DISTRO:-$({_LIST_WHEELS} || ls /opt/ros 2>/dev/null)}} in',
        f'  ""|*jazzy*|*libfastrtps*) export {old}="${new}" ;;',
        'esac',
    ]


def _in_directory(path: Path) -> str:
    return f'"$swarm_directory"/{shlex.quote(path.name)}'


@contextmanager
def _without_shell() -> Iterator[None]:
    """Hide the variables of this shell, since the files are for other shells and hosts too."""
    shell = dict(os.environ)
    os.environ.clear()
    try:
        yield
    finally:
        os.environ.update(shell)
