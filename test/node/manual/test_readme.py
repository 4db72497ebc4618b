"""Runs the README's example as printed, from its images to a program that acts."""

from pathlib import Path
import shutil

from swarm_testing.commands import swarm
from swarm_testing.manual import README, ROOT, examples
from swarm_testing.patience import WAIT_S
from swarm_testing.patient import PATIENT, with_support
from swarm_testing.polling import wait_until
from swarm_testing.readme import readme_command


def test_program_of_the_readme_follows_the_images_and_waits_without_them(
    processes, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    for directory in ('config', 'models/images'):
        shutil.copytree(ROOT / directory, directory)
    assert Path('config/barrel.yaml').read_text().endswith(examples(README, 'yaml')[0])
    Path('act.py').write_text(examples(README, 'python')[0])

    robots = processes.start(readme_command('swarm up config/barrel.yaml'), 'swarm up')
    robots.wait_for_output('ready after')
    words = readme_command('swarm feed models/images --loop --fps 1')
    feed = processes.start([*words, '--wait', str(WAIT_S)], 'swarm feed')
    _, file = readme_command('python act.py')
    program = processes.start([*PATIENT, file], 'act.py', with_support(processes.environment))
    program.wait_for_output('no barrel: drive on')
    program.wait_for_output('a barrel: stop')

    _, *decide = readme_command('swarm decide barrel --why --robot robot_1')
    code, printed, error = swarm(*decide, '--timeout', str(WAIT_S))
    assert code == 0, error
    # One sure robot is enough for `present`, and `absent` needs all.
    agreeing_min = 3 if printed.startswith('barrel: DECIDED absent') else 1
    assert printed.startswith('barrel: DECIDED '), printed
    assert printed.count(' agrees: ') >= agreeing_min, printed
    assert feed.interrupt() == 130
    wait_until(lambda: program.output.rstrip().endswith('no reliable answer: wait'))
