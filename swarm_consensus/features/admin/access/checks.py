"""The sections `members` and `roles` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.core.radio.keys.member_parameters import MemberSettings, RoleSettings
from swarm_consensus.core.radio.keys.rights import (
    BUILT_IN_ROLES,
    MANAGE_KEYS,
    RIGHTS,
    ROBOT,
    missing_right_warning,
    misspelling,
    reserved_in_use,
)
from swarm_consensus.core.settings.draft import ReadingState, SwarmDraft, text, texts
from swarm_consensus.core.settings.problems import Problem, did_you_mean, listed
from swarm_consensus.core.settings.schema import NamedSection, ParameterTable, YamlSchema
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.yaml_tree import Fields, YamlField, YamlList

MEMBER = NamedSection(
    'members',
    'Robots and stations that made their own key, each with its role.',
    MemberSettings.parameters(),
    listed_in='members',
    parameter_name='member.{}.{}'.format,
    example='alice',
    rank=3,
)
ROLE = NamedSection(
    'roles',
    'Roles besides robot, operator and observer. A value may be just the list of rights.',
    RoleSettings.parameters(),
    listed_in='roles',
    parameter_name='role.{}.{}'.format,
    example='pilot',
    rank=3,
)
_TABLES = (
    ParameterTable(
        'Members (`members.<name>`; in the node `member.<name>.<key>`)', MEMBER, rank=41
    ),
    ParameterTable('Roles (`roles.<name>`; in the node `role.<name>.<key>`)', ROLE, rank=42),
)


def _expand_roles(tree: Fields, state: ReadingState) -> Fields:
    """Rewrite `pilot: [add_task]` as `pilot: {rights: [add_task]}`."""

    def role(entry: YamlField) -> YamlField:
        if not isinstance(entry.value, YamlList):
            return entry
        rights = Fields((YamlField('rights', entry.value, entry.line),), entry.line)
        return YamlField(entry.key, rights, entry.line)

    def section(field: YamlField) -> YamlField:
        if field.key != ROLE.key or not isinstance(field.value, Fields):
            return field
        roles = Fields(tuple(map(role, field.value)), field.value.line)
        return YamlField(field.key, roles, field.line)

    return Fields(tuple(map(section, tree)), tree.line)


def _has_keys(draft: SwarmDraft) -> bool:
    folder = draft.sections['keys'].get('folder')
    return (folder is not None and bool(folder.value)) or 'keys.folder' in draft.unread


def _keys_are_used(draft: SwarmDraft) -> Iterator[Problem]:
    # Roles also limit the tokens of the HTTP API, which need no keys.
    if (members := draft.named[MEMBER.key]) and not _has_keys(draft):
        message = 'has no effect without keys; add `keys: {folder: keys}`'
        yield Problem(members[0].line, f'{MEMBER.key}: {message}')


def _rights_exist(draft: SwarmDraft) -> Iterator[Problem]:
    for role in draft.named[ROLE.key]:
        if text(role.name) in BUILT_IN_ROLES:
            yield Problem(role.line, f'{role.path}: is built in; choose another name')
        rights = role.settings.get('rights')
        for written in texts(rights):
            right, colon, scope = written.partition(':')
            if right not in RIGHTS:
                hint = did_you_mean(right, RIGHTS) or f'; there are {", ".join(sorted(RIGHTS))}'
                problem = f'there is no right "{right}"{hint}'
            elif colon and not RIGHTS[right]:
                problem = f'{right} takes no name; write `{right}` alone'
            elif colon and (not scope or scope != scope.strip()):
                problem = f'write "{written}" as `{right}:<{RIGHTS[right]}>`, without spaces'
            else:
                continue
            yield Problem(rights.line if rights else role.line, f'{role.path}: {problem}')


def _roles_exist(draft: SwarmDraft) -> Iterator[Problem]:
    known = [*BUILT_IN_ROLES, *(text(role.name) for role in draft.named[ROLE.key])]
    robots = {text(robot.name) for robot in draft.robots}
    for member in draft.named[MEMBER.key]:
        if (role := member.settings.get('role')) is None or role.value == ROBOT:
            continue
        if role.value not in known:
            hint = did_you_mean(text(role), known) or f'; there are {listed(known)}'
            yield Problem(role.line, f'{role.path}: there is no role "{role.value}"{hint}')
        elif text(member.name) in robots:
            message = f'"{member.name.value}" is a robot; a station needs a name of its own'
            yield Problem(role.line, f'{role.path}: {message}')


def _keys_are_valid(draft: SwarmDraft) -> Iterator[Problem]:
    if not draft.named[MEMBER.key]:
        return
    # Imported late, because swarms without keys need no cryptography.
    from swarm_consensus.core.radio.keys.key_files import public_key_from

    owners: dict[bytes, str] = {}
    for member in draft.named[MEMBER.key]:
        name, setting = text(member.name), member.settings.get('key')
        if setting is None:
            if f'{member.path}.key' not in draft.unread:
                hint = f'`swarm keys FILE --own {name}` prints it'
                yield Problem(member.line, f'{member.path}.key: missing; {hint}')
            continue
        try:
            owner = owners.setdefault(public_key_from(text(setting)), name)
        except ValueError as error:
            yield Problem(setting.line, f'{setting.path} {error}')
            continue
        if owner != name:
            message = f'is also the key of {owner}; each member needs its own'
            yield Problem(setting.line, f'{setting.path} {message}')


def _misspelt_rights(swarm: Swarm) -> Iterator[str]:
    for role, given in swarm.roles.items():
        problems = map(misspelling, RoleSettings.from_values(given).rights)
        yield from (f'roles.{role}: {each}' for each in problems if each)


def _warnings(swarm: Swarm) -> Iterator[str]:
    in_use = reserved_in_use([robot.consensus for robot in swarm.robots])
    for role, given in swarm.roles.items():
        rights = RoleSettings.from_values(given).rights
        problems = (missing_right_warning(rule, rights, in_use) for rule in rights)
        yield from (f'roles.{role}: {each}' for each in problems if each)
    if swarm.roles and not swarm.keys_folder:
        yield 'roles: without `keys`, they limit only the tokens of the HTTP API'
    if not swarm.keys_folder:
        return
    # Imported late, as above.
    from swarm_consensus.features.admin.access.identity import (
        key_file_problems,
        members_of,
        roles_of,
    )

    yield from key_file_problems(swarm)
    if not swarm.members:
        return
    keyring = Keyring(members_of(swarm), roles_of(swarm))
    if all(keyring.refusal(name, MANAGE_KEYS) for name in swarm.members):
        yield (
            f'members: no member has the right {MANAGE_KEYS}, so a key cannot be revoked without '
            'restarting all robots; add an operator'
        )
    named = {robot.name for robot in swarm.robots}
    if not any(robot.consensus.get('membership') == 'open' for robot in swarm.robots):
        for name in filter(keyring.is_robot, sorted(swarm.members.keys() - named)):
            yield (
                f'members.{name}: has the role robot, but is not among `robots`, and guests need '
                '`membership: open`; if it is a station, write its `role`'
            )


def _summary(swarm: Swarm) -> Iterator[str]:
    roles = {name: given.get('role', ROBOT) for name, given in swarm.members.items()}
    if stations := [f'{name} ({role})' for name, role in roles.items() if role != ROBOT]:
        yield f'stations: {", ".join(stations)}'
    agreed = any(subject.get('level') == 'agreed' for subject in swarm.subjects.values())
    if agreed and all(robot.name in roles for robot in swarm.robots):
        yield (
            'no key is dealt, so the level agreed uses local coins: it stays safe, but an attacker '
            'who controls the network can delay it'
        )


SCHEMA = YamlSchema(
    sections=(MEMBER, ROLE),
    tables=_TABLES,
    prepare=_expand_roles,
    checks=(_keys_are_used, _rights_exist, _roles_exist, _keys_are_valid),
    mistakes=_misspelt_rights,
    warnings=_warnings,
    summary=_summary,
)
