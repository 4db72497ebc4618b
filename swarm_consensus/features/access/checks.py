"""The sections `members` and `roles` of swarm.yaml."""

from __future__ import annotations

from swarm_consensus.core.settings.draft import ReadingState
from swarm_consensus.core.settings.member_parameters import MemberSettings, RoleSettings
from swarm_consensus.core.settings.schema import NamedSection, YamlSchema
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


SCHEMA = YamlSchema(sections=(MEMBER, ROLE), prepare=_expand_roles)
