"""Write a systemd unit that starts robots at boot."""

from __future__ import annotations

import argparse
import os
from pathlib import Path
import pwd
import shlex
import sys

from swarm_consensus.cli._support.console import LOG_FORMATS
from swarm_consensus.cli._support.validation import require_valid
from swarm_consensus.core.base.owners import account_name, sudo_user
from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.radio.keys.key_files import key_file
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.exposure import names_other_hosts
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.core.storage.files import atomic_write
from swarm_consensus.core.storage.folder import robot_folder
from swarm_consensus.operations.setup.unit import (
    SYSTEM_FOLDER,
    ServiceUnit,
    service_environment,
    unit_text,
)

GROUP = 'set up'
MANUAL = 'service.md'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    actions = parser.add_subparsers(dest='action', metavar='<action>', required=True)
    text = 'write a unit that runs `swarm up`, and print the commands that enable it'
    install = actions.add_parser('install', help=text, description=text)
    install.add_argument('file', type=file_name, help='path of the swarm.yaml')
    install.add_argument(
        '--robots', help='comma-separated robots of this machine (default: all, if on one machine)'
    )
    install.add_argument('--guests', help='comma-separated guests of this machine')
    install.add_argument(
        '--log-format',
        choices=LOG_FORMATS,
        default='plain',
        help='as for `swarm up` (default: plain, since the journal adds the time)',
    )
    who = install.add_mutually_exclusive_group()
    who.add_argument('--user', action='store_true', help='write a user unit, which needs no root')
    who.add_argument(
        '--run-as', metavar='USER', help='account of the system unit (default: yours, also in sudo)'
    )
    where = install.add_mutually_exclusive_group()
    where.add_argument('--print', action='store_true', help='print the unit, and write nothing')
    where.add_argument(
        '--output',
        type=file_name,
        metavar='DIR',
        help='directory for the unit (default: that of systemd; if that needs root, that of FILE)',
    )
    install.add_argument('--force', action='store_true', help='replace a unit that differs')


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    try:
        unit = _unit(arguments)
        text = unit_text(unit)
    except (SwarmFileError, ValueError) as error:
        print(error, file=sys.stderr)
        return 2
    if arguments.print:
        print(text, end='')
        return 0
    home = _user_folder() if arguments.user else SYSTEM_FOLDER
    folder = home if arguments.user or os.geteuid() == 0 else unit.directory
    if arguments.output is not None:
        folder = Path(os.path.abspath(os.path.expanduser(arguments.output)))
    path = folder / f'{unit.name}.service'
    try:
        if path.exists() and path.read_bytes() != text.encode() and not arguments.force:
            print(f'{path} exists, and differs; add --force to replace it', file=sys.stderr)
            return 2
        _write(path, text)
    except OSError as error:
        print(f'{path} cannot be written: {error.strerror}', file=sys.stderr)
        return 1
    print('\n'.join(_next_steps(unit, path, home)))
    return 0


def _unit(arguments: argparse.Namespace) -> ServiceUnit:
    robots, guests = (
        [name.strip() for name in joined.split(',')] if joined is not None else []
        for joined in (arguments.robots, arguments.guests)
    )
    chosen = robots + guests
    if not chosen:
        _require_one_machine(load_swarm(arguments.file, robots=[]))
    swarm = load_swarm(arguments.file, robots=robots if chosen else None, guests=guests)
    specs = [spec for spec in compose(swarm) if not chosen or spec.robot in chosen]
    require_valid(swarm, specs)
    account = _account(arguments)
    names = list(dict.fromkeys(spec.robot for spec in specs))
    _require_own_keys(swarm, names, account)
    _require_own_storage(swarm, names, account)
    options = [f'--robots={",".join(robots)}'] if robots else []
    options += [f'--guests={",".join(guests)}'] if guests else []
    folders = {str(spec.parameters.get('storage_folder', '')) for spec in specs}
    directory = swarm.file.parent.resolve()
    return ServiceUnit(
        name='-'.join(['swarm', swarm.name, *chosen[:1]]),
        description=f'Swarm {swarm.name}: {", ".join(chosen) or "all robots"}',
        command=[
            *(sys.executable, '-m', 'swarm_consensus.cli.main', 'up'),
            str(directory / swarm.file.name),
            *options,
            *('--fail-fast', f'--log-format={arguments.log_format}'),
        ],
        directory=directory,
        storage=sorted({os.path.normpath(each) for each in folders if os.path.isabs(each)}),
        environment=service_environment(os.environ, same_user=account.pw_uid == os.geteuid()),
        user='' if arguments.user else account.pw_name,
    )


def _require_one_machine(swarm: Swarm) -> None:
    if len(swarm.robots) > 1 and names_other_hosts(swarm.network):
        raise ValueError(
            f'the robots of {swarm.file.name} are on a network; name those of this machine, as in '
            f'--robots {swarm.robots[0].name}'
        )


def _account(arguments: argparse.Namespace) -> pwd.struct_passwd:
    if arguments.user and sudo_user():
        raise ValueError(f'under sudo, the user unit would be for root, not for {sudo_user()}')
    name = arguments.run_as or sudo_user()
    try:
        return pwd.getpwnam(name) if name else pwd.getpwuid(os.geteuid())
    except KeyError:
        raise ValueError(f'this machine has no user {name or os.geteuid()}; see --run-as') from None


def _require_own_keys(swarm: Swarm, robots: list[str], account: pwd.struct_passwd) -> None:
    """Refuse an account that cannot read the keys, which only their owner may read."""
    for robot in robots if swarm.keys_folder and account.pw_uid else ():
        key = Path(swarm.keys_folder, key_file(robot))
        if key.stat().st_uid != account.pw_uid:
            raise ValueError(
                f'the service runs as {account.pw_name}, who cannot read {key}; run `chown -R '
                f'{account.pw_name} {shlex.quote(swarm.keys_folder)}`, or see --run-as'
            )


def _require_own_storage(swarm: Swarm, robots: list[str], account: pwd.struct_passwd) -> None:
    """Refuse an account other than the one under which a robot has run."""
    for robot in robots if swarm.storage_folder else ():
        folder = robot_folder(Path(swarm.storage_folder), swarm.name, robot)
        if os.path.exists(folder) and (owner := folder.stat().st_uid) != account.pw_uid:
            raise ValueError(
                f'the service runs as {account.pw_name}, but {folder} belongs to '
                f'{account_name(owner)}; run `chown -R {account.pw_name} '
                f'{shlex.quote(str(folder.parent))}`, or see --run-as'
            )


def _user_folder() -> Path:
    base = os.environ.get('XDG_CONFIG_HOME', '')
    return Path(base if os.path.isabs(base) else os.path.expanduser('~/.config'), 'systemd', 'user')


def _write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with atomic_write(path, mode=0o644) as file:
        file.write(text.encode())


def _next_steps(unit: ServiceUnit, path: Path, home: Path) -> list[str]:
    sudo = 'sudo ' if unit.user else ''
    scope = '' if unit.user else ' --user'
    copy = f'  {sudo}install -D -m 644 {shlex.join([str(path), str(home / path.name)])}'
    return [
        f'Wrote {path}',
        f'It runs as {unit.user or "you"}, with these variables of this shell: '
        + ', '.join(unit.environment),
        'It turns on lingering for that account (`loginctl enable-linger`), so that a logout does '
        'not delete the shared memory of DDS.',
        'Start it now and at each boot:',
        *([] if path.parent == home else [copy]),
        *([] if unit.user else ['  loginctl enable-linger']),
        f'  {sudo}systemctl{scope} daemon-reload',
        f'  {sudo}systemctl{scope} enable {path.name}',
        f'  {sudo}systemctl{scope} restart {path.name}',
        'Follow its log:',
        f'  journalctl{scope} -f -u {path.name}',
    ]
