"""Wi-Fi power saving, against a stand-in for nl80211 (net/wireless/nl80211.c of Linux)."""

from __future__ import annotations

import errno
import struct
import threading

import msgspec
import pytest
from swarm_testing.doctor_views import decode, read_view
from swarm_testing.finding_codes import produces
from swarm_testing.polling import wait_until

from swarm_consensus.core.health import wifi
from swarm_consensus.core.health.machine import MachineMonitor, MachineReport
from swarm_consensus.core.health.wifi import PowerSaving, PowerSavingWatch, read_power_saving
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.operations.doctor.machines import LocalStorage, examine_machines
from swarm_consensus.operations.doctor.statuses import NodeStatus

FAMILY = 0x22
STATION, ACCESS_POINT = 2, 3


def attribute(kind: int, data: bytes) -> bytes:
    return struct.pack('HH', 4 + len(data), kind) + data + bytes(-len(data) % 4)


class Kernel:
    """The interfaces in sysfs, and a netlink socket that answers for them."""

    def __init__(self, sysfs) -> None:
        self._sysfs = sysfs
        self.interfaces: list[tuple[int, int | None]] = []
        self.is_responsive = threading.Event()
        self.is_responsive.set()

    def add(self, name, saves, kind=STATION, state='up', is_wifi=True) -> None:
        """Add an interface; `saves` is None if the driver lacks `set_power_mgmt`."""
        directory = self._sysfs / name
        (directory / ('phy80211' if is_wifi else 'queues')).mkdir(parents=True)
        (directory / 'operstate').write_text(f'{state}\n')
        (directory / 'ifindex').write_text(f'{len(self.interfaces)}\n')
        self.interfaces.append((kind, saves))

    def __enter__(self):
        return self

    def __exit__(self, *_error) -> None:
        pass

    def send(self, request: bytes) -> None:
        self.is_responsive.wait()
        size, family, _, _, _, command = struct.unpack_from('IHHIIB', request)
        assert size == len(request)
        if family == 16:
            assert (command, request[20:]) == (3, attribute(2, b'nl80211\0'))
            found = attribute(2, b'nl80211\0') + attribute(1, struct.pack('H', FAMILY))
        else:
            assert (family, request[20:24]) == (FAMILY, struct.pack('HH', 8, 3))
            kind, saves = self.interfaces[struct.unpack_from('I', request, 24)[0]]
            found = {
                5: attribute(4, b'wlan0\0') + attribute(5, struct.pack('I', kind)),
                62: saves is not None and attribute(93, struct.pack('I', saves)),
            }[command]
        error = struct.pack('i', -errno.EOPNOTSUPP) + request
        body = struct.pack('BBH', command, 1, 0) + found if found else error
        self._reply = struct.pack('IHHII', 16 + len(body), family if found else 2, 0, 0, 0) + body

    def recv(self, _size: int) -> bytes:
        return self._reply


@pytest.fixture
def kernel(tmp_path, monkeypatch):
    kernel = Kernel(tmp_path)
    monkeypatch.setattr(wifi, 'INTERFACES', tmp_path)
    monkeypatch.setattr(wifi, '_open_netlink', lambda: kernel)
    return kernel


def test_only_connected_stations_count(kernel):
    kernel.add('wlan0', saves=1)
    kernel.add('wlan1', saves=0)
    kernel.add('wlan2', saves=None)
    kernel.add('wlan3', saves=1, state='dormant')
    kernel.add('ap0', saves=1, kind=ACCESS_POINT)
    kernel.add('eth0', saves=1, is_wifi=False)
    assert read_power_saving() == PowerSaving(enabled=('wlan0',), unknown=('wlan2',))


def test_watch_does_not_wait_for_a_busy_driver_and_follows_a_change(kernel):
    kernel.add('wlan0', saves=1)
    kernel.is_responsive.clear()
    watch = PowerSavingWatch()
    assert watch.current() == PowerSaving(unknown=('wlan0',))
    kernel.is_responsive.set()
    wait_until(watch.current, lambda state: state == PowerSaving(enabled=('wlan0',)))
    kernel.interfaces[0] = (STATION, 0)
    wait_until(watch.current, lambda state: state == PowerSaving())
    watch._thread.join()


def test_the_real_kernel_understands_the_requests():
    try:
        kernel = wifi._open_netlink()
    except OSError as error:
        pytest.skip(f'no netlink here: {error}')
    with kernel:
        assert wifi._family_id(kernel, 'nlctrl') == 16
        with pytest.raises(OSError, match='No such file'):
            wifi._family_id(kernel, 'absent')


@produces('wifi-power-saving')
@pytest.mark.parametrize('interface', ["''", 'wlan0', '10.0.0.7'])
def test_doctor_names_the_robot_and_the_fix(kernel, tmp_path, interface):
    (found,) = findings(kernel, tmp_path, f'discovery: subnet, interface: {interface}')
    assert found.robots == ('robot_2',)
    assert 'iw dev wlan0 set power_save off' in found.fix


@pytest.mark.parametrize('network', ['discovery: subnet, interface: eth0', 'discovery: localhost'])
def test_doctor_ignores_wifi_that_carries_no_frames(kernel, tmp_path, network):
    assert findings(kernel, tmp_path, network) == []


def test_doctor_says_when_the_driver_does_not_tell(kernel, tmp_path):
    kernel.add('wlan0', saves=None)
    unexamined = examine(None, MachineMonitor(tmp_path).report().to_text()).unexamined
    assert 'the Wi-Fi power saving of robot_2: the driver does not report it' in unexamined


def examine(swarm, text: str):
    """Examine the report of robot_2, as the doctor on a laptop receives it."""
    status = NodeStatus(
        '/robot_2', 0, '', {}, machine=msgspec.json.decode(text, type=MachineReport)
    )
    storage = LocalStorage({}, holds_all=False, file_is_temporary=False)
    view = decode(read_view('sound_network.shared')).observation.view
    return examine_machines(swarm, view, {'robot_2': [status]}, storage)


def findings(kernel, directory, network: str):
    kernel.add('wlan0', saves=1)
    swarm = parse_swarm(f'swarm: team\nrobots: 2\nnetwork: {{{network}}}\n', 'swarm.yaml')
    found = examine(swarm, MachineMonitor(directory).report().to_text()).findings
    return [each for each in found if each.code == 'wifi-power-saving']
