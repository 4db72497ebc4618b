"""
ROS 2 interface packages that have no wheels; setup.py generates them along with ours.

`interfaces/PACKAGE.txt` lists each package's public fields and types: a line `msg/Name` (or `srv/`,
`action/`), followed by that file's content, indented. Names, order and therefore type hashes match
the official package, so they interoperate with robots that have it installed.

This module uses only the standard library, because it runs before anything is installed.
"""

from __future__ import annotations

from pathlib import Path
import re

LISTS = Path(__file__).resolve().parent / 'interfaces'

_PACKAGE_XML = """\
<package format="3">
  <name>{name}</name>
  <version>{version}</version>
  <description>The interfaces of {name}</description>
  <maintainer email="maintainers@swarm-consensus.dev">swarm_consensus maintainers</maintainer>
  <license>Apache-2.0</license>
  <member_of_group>rosidl_interface_packages</member_of_group>
</package>
"""

_CMAKE = """\
project({name})
set(interface_dependencies {dependencies})
foreach(dependency ${{interface_dependencies}})
  find_package(${{dependency}} REQUIRED)
endforeach()
drop_missing_include_directories()
rosidl_generate_interfaces({name}
  {files}
  DEPENDENCIES ${{interface_dependencies}}
)
unite_all_but_descriptions({name}__rosidl_generator_c)
keep_include_directories_from_export({name}__rosidl_generator_py)
ament_package()
"""


def names() -> list[str]:
    """Return the names of the packages that have an interface list."""
    return sorted(path.stem for path in LISTS.glob('*.txt'))


def read(name: str) -> tuple[str, dict[str, str]]:
    """
    Read the interface list of a package.

    :returns: its version, and the text of each interface file by its path, e.g. msg/Point2D.msg.
    """
    version, files = '', dict[str, str]()
    path = ''
    for line in (LISTS / f'{name}.txt').read_text().splitlines():
        if line.startswith('version '):
            version = line.split()[1]
        elif line.startswith(' '):
            files[path] += f'{line.strip()}\n'
        elif line and not line.startswith('#'):
            path = f'{line}.{line.partition("/")[0]}'
            files[path] = ''
    return version, files


def write(name: str, folder: Path) -> None:
    """Write the package sources for CMake, skipping unchanged files."""
    version, files = read(name)
    used = set(re.findall(r'^(\w+)/', '\n'.join(files.values()), re.MULTILINE))
    written = {
        **files,
        'package.xml': _PACKAGE_XML.format(name=name, version=version),
        'CMakeLists.txt': _CMAKE.format(
            name=name, files='\n  '.join(files), dependencies=' '.join(sorted(used))
        ),
    }
    for place, text in written.items():
        path = folder / place
        if not path.exists() or path.read_text() != text:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
