"""The launch files interpret arguments that a parent file or an earlier include has set."""

import pytest

from swarm_consensus.cli._support import launch_arguments as arguments
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm_file import load_swarm, parse_swarm

GATE = 'velocity_gate: {enabled: true}'


def swarm_of(robots='[a, b]', more='', name='s', **options):
    return parse_swarm(f'swarm: {name}\nrobots: {robots}\n{more}\n', 'swarm.yaml', **options)


@pytest.mark.parametrize(
    ('text', 'expected'),
    [('true', True), ('True', True), ('1', True), ('False', False), ('0', False), ('OFF', False)],
)
def test_flags_accept_launch_boolean_spellings(text, expected):
    assert arguments.flag({'use_sim_time': text}, 'use_sim_time') is expected


@pytest.mark.parametrize(('text', 'level'), [('INFO', 'info'), ('Warning', 'warn'), ('', 'info')])
def test_log_level_ignores_case(text, level):
    assert arguments.log_level({'log_level': text}) == level


def test_invalid_values_name_the_argument():
    with pytest.raises(ValueError, match='simulation is "gazebo", but must be true or false'):
        arguments.flag({'simulation': 'gazebo'}, 'simulation')
    with pytest.raises(ValueError, match='log_level is "loud", but must be one of debug'):
        arguments.log_level({'log_level': 'loud'})


def test_selection_arguments_of_one_include_are_combined():
    selected = arguments.selection({'robots': 'a, b,', 'robot': 'a', 'guests': 'g'})
    assert selected == arguments.Selection(('a', 'b'), ('g',), ())


def test_new_selection_replaces_that_of_an_earlier_include():
    given = {'robot': 'a', 'guests': 'g'}
    arguments.mark_used(given)
    assert given == {'robot': 'a', 'guests': 'g'}
    assert arguments.selection(given) == arguments.Selection(('a',), ('g',), ())
    given['robots'] = 'b'
    selected = arguments.selection(given)
    assert (selected.robots, selected.guests) == (('b',), ())
    assert 'ignoring robot:=a' in selected.warnings[0]
    arguments.mark_used(given)
    given['robot'] = 'a'
    assert arguments.selection(given).robots == ('a',)


def test_running_node_does_not_start_again_until_it_has_ended():
    swarm, running = swarm_of(more=GATE), arguments.RunningNodes()
    a, b = compose(swarm, 'a'), compose(swarm, 'b')
    assert running.add(swarm, a) == (a, [])
    new, (warning,) = running.add(swarm, a + b)
    assert new == b
    assert 'not starting a again' in warning
    running.remove(swarm, a)
    assert running.add(swarm, a + b)[0] == a


def test_robots_of_other_swarms_and_domains_are_not_duplicates():
    running = arguments.RunningNodes()
    for name, domain in (('s', 1), ('t', 1), ('s', 2)):
        swarm = swarm_of(name=name, more=f'network: {{domain_id: {domain}}}')
        assert running.add(swarm, compose(swarm)) == (compose(swarm), [])


def pushed(namespace, swarm, robot=None):
    given = {'ros_namespace': namespace}
    return list(arguments.namespace_warnings(given, swarm, compose(swarm, robot)))


@pytest.mark.parametrize('namespace', ['', '/', '/fleet', '/fleet/a'])
def test_pushed_namespace_that_contains_the_robot_needs_no_warning(namespace):
    assert pushed(namespace, swarm_of('[{name: a, namespace: fleet/a}]', GATE)) == []


def test_pushed_namespace_warns_of_the_gate_and_its_fix_works():
    (warning,) = pushed('/a1', swarm_of(more=GATE), 'a')
    assert 'connects /a/cmd_vel_in to /a/cmd_vel' in warning
    assert 'DOES NOT HOLD a base in /a1' in warning
    fixed = swarm_of(warning.split('`robots: ')[1].removesuffix('`.').replace('...', 'b'), GATE)
    assert pushed('/a1', fixed, 'a') == []
    assert len(pushed('/a', fixed, 'a')) == 1


def test_pushed_namespace_suggests_distinct_namespaces_for_several_robots():
    first, second = pushed('/fleet', swarm_of())
    assert 'namespace: /fleet/a}' in first
    assert 'namespace: /fleet/b}' in second
    assert 'gate' not in first


def test_namespace_warning_omits_a_gate_whose_topics_are_in_that_namespace():
    swarm = swarm_of('[a]', GATE + '\ntopics: {cmd_vel: /base/cmd_vel}')
    assert 'gate' not in pushed('/base', swarm)[0]


def test_namespace_warning_for_a_guest_suggests_no_file_edit():
    swarm = swarm_of(more='consensus: {membership: open}', guests=['g'])
    assert 'A guest always runs in /g' in pushed('/base', swarm, 'g')[0]


@pytest.mark.parametrize('name', ['swarmfile', 'swarm-file', 'swarm_fiel', 'SWARM_FILE'])
@pytest.mark.parametrize('simulated', [False, True])
def test_misspelt_swarm_file_argument_gives_a_warning(repository, name, simulated):
    example = load_swarm(repository / 'config' / 'swarm.yaml')
    given = {name: 'mine.yaml', 'swarm_file': str(example.file)}
    (warning,) = arguments.example_warnings(given, example, simulated=simulated)
    assert f'"{name}"' in warning
    assert 'no velocity gate' in warning


def test_example_swarm_gives_a_warning_except_in_simulation():
    given = {'params_file': 'nav2.yaml'}
    assert arguments.example_warnings(given, swarm_of(), simulated=True) == []
    (warning,) = arguments.example_warnings(given, swarm_of(), simulated=False)
    assert 'misspelling' not in warning


def test_swarm_file_path_expands_tilde(tmp_path, monkeypatch):
    monkeypatch.setenv('HOME', str(tmp_path))
    (tmp_path / 'swarm.yaml').write_text('swarm: s\nrobots: 1\nstorage: {folder: state}\n')
    assert load_swarm('~/swarm.yaml').storage_folder == str(tmp_path / 'state')
