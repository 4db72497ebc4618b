"""The names in our interfaces are valid in C++, for which a robot's colcon build compiles them."""

from pathlib import Path
import re
import subprocess

# The generated headers include these, and with them macros such as EOF.
HEADERS = ('algorithm', 'array', 'cstdint', 'memory', 'sstream', 'string', 'vector')
_FIELD_OR_CONSTANT = re.compile(r'^[ \t]*[A-Za-z]\S*[ \t]+(\w+)', re.MULTILINE)


def test_no_field_or_constant_is_a_keyword_or_macro_of_cpp(repository: Path) -> None:
    names = set()
    for kind in ('msg', 'srv', 'action'):
        for path in (repository / kind).glob(f'*.{kind}'):
            names.update(_FIELD_OR_CONSTANT.findall(path.read_text()))
    assert {'subject', 'LEVEL_COMMITTED'} <= names
    lines = [f'#include <{header}>' for header in HEADERS]
    lines += [f'struct Has_{name} {{ int {name} = 0; }};' for name in sorted(names)]
    compiler = ['c++', '-xc++', '-std=gnu++17', '-fsyntax-only', '-']
    compiled = subprocess.run(compiler, input='\n'.join(lines), text=True, capture_output=True)
    assert compiled.returncode == 0, compiled.stderr
