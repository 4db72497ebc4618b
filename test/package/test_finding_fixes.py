"""The commands that findings suggest run as printed."""

import ast
import importlib
from pathlib import Path
import re
import shlex

from swarm_consensus.cli._support.verbs import verb_modules
from swarm_consensus.core.client.cli.arguments import Parser

SOURCE = Path(__file__).parents[2] / 'swarm_consensus'
# The values that need no quotes: the names of robots and areas.
PLAIN = {
    'kind': 'task',
    **dict.fromkeys(
        ('robot', 'self._robot', 'unlocated[0]', 'names[0]', 'min(status.learners)'), 'robot_1'
    ),
}


def sample(node):
    """Return a string as it is printed; a name that a user has chosen has a space."""
    if isinstance(node, ast.Constant):
        return str(node.value)
    if isinstance(node, ast.JoinedStr):
        return ''.join(map(sample, node.values))
    code = ast.unparse(node.value)
    return "'a b c d'" if code.startswith('shlex.quote(') else PLAIN.get(code, 'a b c d')


def strings(node):
    if isinstance(node, ast.Constant | ast.JoinedStr):
        yield sample(node)
    elif not (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)):
        for child in ast.iter_child_nodes(node):
            yield from strings(child)


def test_each_suggested_command_is_complete(capsys):
    sources = [text for file in SOURCE.rglob('*.py') if '.finding(' in (text := file.read_text())]
    texts = [text for source in sources for text in strings(ast.parse(source))]
    commands = {each for text in texts for each in re.findall('`swarm ([^`]*)`', text)}
    assert len(commands) > 20
    for command in sorted(commands):
        assert not re.search(r'\b[A-Z]{3,}\b', command), f'{command} has a placeholder'
        verb, *words = shlex.split(command)
        module = importlib.import_module(verb_modules()[verb])
        parser = Parser()
        module.add_arguments(parser)
        try:
            arguments = parser.parse_args(words)
        except SystemExit as end:
            assert end.code == 0, f'{command}: {capsys.readouterr().err}'
        else:
            assert not getattr(module, '_misuse', lambda _: '')(arguments), command
