"""The addresses of this host, compared with those that `ip` lists."""

from __future__ import annotations

import json
import shutil
import subprocess

import pytest

from swarm_consensus.core.ros.host_addresses import addresses_except, interface_addresses


@pytest.mark.skipif(not shutil.which('ip'), reason='needs iproute2')
def test_addresses_are_those_that_the_kernel_lists() -> None:
    listed = json.loads(subprocess.check_output(['ip', '-json', '-4', 'address']))
    outer = [each for each in listed if 'LOOPBACK' not in each['flags']]
    running = [
        each for each in outer if 'UP' in each['flags'] and 'NO-CARRIER' not in each['flags']
    ]
    assert interface_addresses() == {x['ifname']: x['addr_info'][0]['local'] for x in running}
    addresses = {address['local'] for each in listed for address in each['addr_info']}
    assert addresses_except('missing') == {x for x in addresses if not x.startswith('127.')}
    for name, address in interface_addresses().items():
        assert address not in addresses_except(name) | addresses_except(address)
