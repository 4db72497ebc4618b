"""
The systemd unit that runs `swarm up`.

The unit has a copy of the variables that ROS and Python need from the installing shell. So it is
the same for a pip and a colcon installation, and it sources no script at boot.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
import math
import os
from pathlib import Path
import re
import shlex
import sys

from swarm_consensus.core.ros.patches.catalog import OFF_VARIABLE
from swarm_consensus.core.ros.processes.middleware import FASTDDS_PROFILES
from swarm_consensus.core.ros.processes.supervision import EXIT_CONFIGURATION, Patience

SYSTEM_FOLDER = Path('/etc/systemd/system')

_SEARCH_PATHS = ('PATH', 'PYTHONPATH', 'LD_LIBRARY_PATH', 'AMENT_PREFIX_PATH')
_OWN_FOLDERS = ('XDG_STATE_HOME', 'ROS_HOME', 'ROS_LOG_DIR')
_FILES = (*FASTDDS_PROFILES, 'ZENOH_SESSION_CONFIG_URI', 'ROS_SECURITY_KEYSTORE', *_OWN_FOLDERS)
# Anyone can read a unit, so variables are listed by name, and none of them holds a secret.
_SETTINGS = (
    *('ROS_DISTRO', 'ROS_DOMAIN_ID', 'ROS_AUTOMATIC_DISCOVERY_RANGE', 'ROS_STATIC_PEERS'),
    *('ROS_LOCALHOST_ONLY', 'ROS_DISCOVERY_SERVER', 'RMW_IMPLEMENTATION', 'CYCLONEDDS_URI'),
    *('ROS_SECURITY_ENABLE', 'ROS_SECURITY_STRATEGY', 'ROS_SECURITY_ENCLAVE_OVERRIDE'),
    *('FASTDDS_BUILTIN_TRANSPORTS', 'ROS_SUPER_CLIENT', OFF_VARIABLE),
)
_NOT_UTF8 = re.compile('[\ud800-\udfff]')
_CONTROLS = re.compile(r'[\x00-\x1f\x7f]')


@dataclass(frozen=True, slots=True)
class ServiceUnit:
    """
    A service that runs robots of a swarm.

    :param name: without `.service`.
    :param command: the interpreter and its arguments.
    :param directory: the working directory, from which nodes import the user's code.
    :param storage: directories that must be mounted first.
    :param user: the account of a system unit; '' for a user unit.
    """

    name: str
    description: str
    command: Sequence[str]
    directory: Path
    storage: Sequence[str]
    environment: Mapping[str, str]
    user: str


def service_environment(environ: Mapping[str, str], *, same_user: bool) -> dict[str, str]:
    """
    Return the variables that the service needs from a shell, with absolute paths.

    :param same_user: whether the service runs as the user of the shell, and so may use its
        directories for state and logs.
    """
    found = {}
    for name in _SEARCH_PATHS:
        paths = [os.path.abspath(each) for each in environ.get(name, '').split(os.pathsep) if each]
        if name == 'LD_LIBRARY_PATH' and '_ROS_WHEELS_BOOTSTRAP_COMPLETE' in environ:
            # The ROS wheels add their directories at each start.
            paths = [each for each in paths if not _is_wheel_library(Path(each))]
        found[name] = os.pathsep.join(dict.fromkeys(paths))
    for name in _FILES:
        if (path := environ.get(name)) and (same_user or name not in _OWN_FOLDERS):
            found[name] = os.path.abspath(os.path.expanduser(path))
    if not os.path.isabs(environ.get('XDG_STATE_HOME', '')):
        # The storage ignores a relative path, and must not move.
        found.pop('XDG_STATE_HOME', None)
    found |= {name: environ.get(name, '') for name in _SETTINGS}
    return {name: text for name, text in found.items() if text}


def _is_wheel_library(path: Path) -> bool:
    return path == Path(sys.prefix, 'lib') or path.match('site-packages/ros_*.libs')


def unit_text(unit: ServiceUnit) -> str:
    """
    Return the unit file.

    :raises ValueError: systemd cannot represent one of the paths or values.
    """
    program, *arguments = unit.command
    for path in (program, str(unit.directory), *unit.storage):
        if _CONTROLS.search(path) or _NOT_UTF8.search(path):
            raise ValueError(f'systemd cannot use the path {path!r}; rename it')
    if re.search(r"""["'\\]""", program):
        raise ValueError(
            f'systemd runs no program with a quote or backslash in its path: {program}'
        )
    system = bool(unit.user)
    patience = Patience()
    # `+` runs it as root, and `-` lets the robot start on a system without logind.
    linger = f'-+loginctl enable-linger {unit.user}' if system else '-loginctl enable-linger'
    lines = [
        '# Written by `swarm service install`. Put your changes into `systemctl edit`.',
        '[Unit]',
        f'Description={unit.description}',
        # A user's manager has no such target. The nodes also handle a network that comes late.
        *(['Wants=network-online.target', 'After=network-online.target'] if system else []),
        *(f'RequiresMountsFor={_quoted(path)}' for path in unit.storage),
        'StartLimitIntervalSec=0',
        '',
        '[Service]',
        '# Ready means that consensus_node runs here. A robot that is alone is ready too.',
        'Type=notify',
        'TimeoutStartSec=5min',
        *([f'User={unit.user}'] if system else []),
        # This setting has no quotes; the slash protects a final space or backslash.
        f'WorkingDirectory={os.path.join(unit.directory, "").replace("%", "%%")}',
        *(f'Environment={_quoted(f"{name}={text}")}' for name, text in unit.environment.items()),
        '# Optional, for secrets such as API keys.',
        f'EnvironmentFile=-%E/swarm_consensus/{unit.name}.env',
        '# Without lingering, logind deletes the shared memory of DDS when the user logs out.',
        f'ExecStartPre={linger}',
        # The colon turns off the expansion of `$`.
        f'ExecStart={" ".join(map(_quoted, [f":{program}", *arguments]))}',
        f'SyslogIdentifier={unit.name}',
        '# A restart does not fix an error in the configuration.',
        'Restart=on-failure',
        f'RestartPreventExitStatus={EXIT_CONFIGURATION}',
        'RestartSec=5',
        '# `swarm up` restarts a node that hangs, and systemd restarts a `swarm up` that hangs.',
        'WatchdogSec=5min',
        '# `swarm up` stops its nodes, and restarts one that the kernel killed for its memory.',
        'KillMode=mixed',
        'OOMPolicy=continue',
        '# A voter hands over its vote when it stops, but not when it restarts.',
        'RestartKillSignal=SIGHUP',
        f'TimeoutStopSec={math.ceil(patience.before_kill + patience.kill)}',
        '',
        '[Install]',
        f'WantedBy={"multi-user" if system else "default"}.target',
    ]
    return '\n'.join(lines) + '\n'


def installed_units(swarm: str, robot: str) -> dict[Path, str]:
    """Return the text of the readable system units that run a robot, with their drop-ins."""
    found = {}
    for path in sorted(SYSTEM_FOLDER.glob('swarm-*.service')):
        files = [path, *sorted(Path(f'{path}.d').glob('*.conf'))]
        text = '\n'.join(x.read_text('utf-8', 'replace') for x in files if os.access(x, os.R_OK))
        named = re.search(f'^Description=Swarm {re.escape(swarm)}: (.*)', text, re.MULTILINE)
        if named and (named[1] == 'all robots' or robot in named[1].split(', ')):
            found[path] = text
    return found


def variables_of(text: str) -> dict[str, str]:
    """Return the variables of a unit that locate the storage."""
    lines = re.findall('^Environment=("?(?:XDG_STATE_)?HOME=.*)', text, re.MULTILINE)
    words = [word.replace('%%', '%') for line in lines for word in shlex.split(line)]
    return {name: given for name, _, given in (word.partition('=') for word in words)}


def _quoted(text: str) -> str:
    """Quote a word by the rules of systemd.syntax(7)."""
    if _NOT_UTF8.search(text):
        raise ValueError(f'systemd cannot use {text!r}, which is not valid UTF-8')
    text = text.replace('%', '%%')
    if re.fullmatch(r'[\w%/:=.,+-]+', text, re.ASCII):
        return text
    text = text.replace('\\', '\\\\').replace('"', '\\"')
    return '"' + _CONTROLS.sub(lambda found: f'\\x{ord(found[0]):02x}', text) + '"'
