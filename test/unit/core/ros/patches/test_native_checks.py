"""The native patches leave a Fast DDS alone that is not as they expect, and report it."""

import json
import subprocess
import sys

import pytest
from swarm_testing.finding_codes import produces

from swarm_consensus.core.health.finding import findings_from_text
from swarm_consensus.core.ros.patches.catalog import OFF_VARIABLE

MACHINE_ID = '0123456789abcdef' * 2
# A stand-in with the symbols of Fast DDS, and its layout unless a test replaces a part of the text.
LIBRARY = f"""
namespace eprosima {{
struct Host {{
    char ids[8] = {{}}; char id[256] = "{MACHINE_ID}"; long length = 32;
    static Host& instance() {{ static Host singleton; return singleton; }}
}};
namespace fastdds {{ namespace dds {{ namespace DomainParticipantFactory {{
void get_instance() {{}}
}} }} }}
}}
extern "C" void* host() {{ return &eprosima::Host::instance(); }}
extern "C" int host_bytes() {{ return sizeof(eprosima::Host); }}
"""
PROGRAM = """
import ctypes, json, pathlib, sys
from swarm_consensus.core.health.finding import findings_to_text
from swarm_consensus.core.ros.patches import machine_id
from swarm_consensus.core.ros.patches.findings import patch_findings

library = ctypes.CDLL(sys.argv[1])
library.host.restype = ctypes.c_void_p
machine_id.ID_FILE = pathlib.Path(sys.argv[2])
before = ctypes.string_at(library.host(), library.host_bytes())
if sys.argv[3]:
    machine_id.replace_machine_id(lambda: ['192.0.2.1'])
after = ctypes.string_at(library.host(), library.host_bytes())
changed = [offset for offset in range(len(before)) if before[offset] != after[offset]]
print(json.dumps([changed, findings_to_text(patch_findings(names_interface=bool(sys.argv[3])))]))
"""
INSTALLED_PROGRAM = """
import ctypes
from rclpy.node import Node
from swarm_consensus.core.ros.patches import machine_id
from swarm_consensus.core.ros.patches.findings import patch_findings
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.settings.version import KILTED_RCLPY, rclpy_major

machine_id.replace_machine_id(lambda: ['192.0.2.1'])
original = machine_id.ID_FILE.read_bytes()[:32] if machine_id.ID_FILE.exists() else b''
if len(original) == 32 and rclpy_major() >= KILTED_RCLPY:
    assert ctypes.string_at(machine_id.locate_machine_id(), 32) != original
node = Node('patched', context=make_context())
assert list(patch_findings(names_interface=True)) == []
destroy_last_node(node)
node.context.shutdown()
"""


@pytest.fixture
def patch_stand_in(tmp_path, ros_environment):
    """Return a function that patches a stand-in, and returns the changed offsets and findings."""

    def patch(file, *, edit=('', ''), rmw='fastrtps_shared', interface='wlan0', off=''):
        library = tmp_path / file
        # With this soname, the loaded stand-in takes the place of the installed library.
        soname = f'-Wl,-soname,librmw_{rmw}_cpp.so'
        compiler = ['c++', '-xc++', '-shared', '-fPIC', soname, '-o', library, '-']
        subprocess.run(compiler, input=LIBRARY.replace(*edit), text=True, check=True)
        id_file = tmp_path / 'machine-id'
        id_file.write_text(f'{MACHINE_ID}\n')
        command = [sys.executable, '-c', PROGRAM, library, id_file, interface]
        output = subprocess.check_output(command, env=ros_environment | {OFF_VARIABLE: off})
        changed, findings = json.loads(output)
        return changed, findings_from_text(findings)

    return patch


def test_installed_library_passes_the_checks(processes):
    process = processes.start([sys.executable, '-c', INSTALLED_PROGRAM])
    assert process.wait() == 0, process.output


@pytest.mark.parametrize('file', ['libfastdds.so.3.2', 'libfastdds.so.3.6.2.0'])
def test_only_the_id_of_an_expected_library_changes(patch_stand_in, file):
    changed, findings = patch_stand_in(file)
    assert changed and set(changed) <= set(range(8, 40))
    assert findings == ()


@pytest.mark.parametrize(
    ('file', 'edit', 'reason'),
    [
        ('libfastdds.so.3.10', ('', ''), 'is newer'),
        ('libfastdds.so', ('', ''), 'the version of'),
        ('libfastdds.so.3.2', ('singleton', 'renamed'), 'lacks the symbol'),
        ('libfastdds.so.3.2', ('= 32;', '= 32, added = 0;'), 'unknown layout'),
        ('libfastdds.so.3.2', ('ids[8]', 'ids[4]'), 'unknown layout'),
    ],
)
@produces('patch-skipped')
def test_unexpected_library_is_untouched_and_reported(patch_stand_in, file, edit, reason):
    changed, (finding,) = patch_stand_in(file, edit=edit)
    assert changed == []
    assert reason in finding.text
    assert 'systemd-machine-id-setup' in finding.fix


@pytest.mark.parametrize(
    ('file', 'options'),
    [
        ('libfastrtps.so.2.14', {}),
        ('libfastdds.so.4.0', {'interface': ''}),
        ('libfastdds.so.4.0', {'off': 'all'}),
        ('libfastdds.so.3.2', {'off': 'machine-id'}),
    ],
)
def test_patch_that_is_not_needed_or_switched_off_is_silent(patch_stand_in, file, options):
    assert patch_stand_in(file, **options) == ([], ())


@pytest.mark.parametrize(
    ('file', 'reason'),
    [('libfastdds.so.4.0', 'is newer'), ('libfastrtps.so.2.14', 'lacks the symbol')],
)
def test_listener_removal_checks_version_and_symbols(patch_stand_in, file, reason):
    _, (finding,) = patch_stand_in(file, rmw='fastrtps', interface='')
    assert 'listener-removal' in finding.text
    assert reason in finding.text
