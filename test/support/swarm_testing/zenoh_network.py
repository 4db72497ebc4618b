"""
Members, routers and certificates for tests of the Zenoh link, the last two as in docs/zenoh.md.

    python -m swarm_testing.zenoh_network router [DIRECTORY]
    python -m swarm_testing.zenoh_network member NAME NETWORK_AS_JSON

The router is a session of the Python package in router mode: `zenohd` runs the same code, but is in
no registry that the tests use. A member broadcasts frames, and prints whom it hears.
"""

from __future__ import annotations

from datetime import datetime
import json
from pathlib import Path
import signal
import subprocess
import sys
import time
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key
import zenoh

from swarm_consensus.core.radio.link.port import FrameLink, open_link
from swarm_consensus.core.radio.link.settings import LinkRole
from swarm_consensus.core.radio.wire.frame import Frame, FrameHeader, TrafficClass
from swarm_testing.manual import examples

MANUAL = Path(__file__).resolve().parents[3] / 'docs' / 'zenoh.md'
COMMAND = ['env', f'PYTHONPATH={Path(__file__).parents[1]}', sys.executable, '-m', __name__]
PERIOD_S = 0.05
LOST_S = 1.0
PLAIN_ROUTER = '{mode: "router", listen: {endpoints: ["tcp/0.0.0.0:7447"]}}'


def make_certificates(directory: Path, router: str = '127.0.0.1') -> Path:
    """Run the manual's commands in a directory, and return the directory of the certificates."""
    (script,) = (each for each in examples(MANUAL, 'sh') if 'openssl' in each)
    script = script.replace('DNS:base.example.org', f'IP:{router}')
    directory.mkdir(exist_ok=True)
    subprocess.run(['sh', '-ec', script], cwd=directory, check=True, capture_output=True)
    return directory / 'tls'


def expire(certificates: Path, name: str) -> None:
    """Replace a certificate with one that has expired long ago."""
    file = certificates / f'{name}.pem'
    old = x509.load_pem_x509_certificate(file.read_bytes())
    dates = datetime(2000, 1, 1), datetime(2001, 1, 1)
    builder = x509.CertificateBuilder(
        old.issuer, old.subject, old.public_key(), 1, *dates, list(old.extensions)
    )
    key = load_pem_private_key((certificates / 'ca.key').read_bytes(), None)
    file.write_bytes(builder.sign(key, SHA256()).public_bytes(Encoding.PEM))


def router_config(directory: Path) -> zenoh.Config:
    """Return the manual's configuration of a router, for certificates made in a directory."""
    text = examples(MANUAL, 'json5')[0]
    return zenoh.Config.from_json5(
        text.replace('"tls/ca', f'"{directory}/tls/ca').replace(
            '"tls/router', f'"{directory}/tls/router'
        )
    )


def zenoh_link(
    name: str, role: LinkRole = 'robot', swarm: str = 'test', **network: Any
) -> FrameLink:
    """Open a link with the given keys of `network`."""
    given = {f'network.{key}': each for key, each in {'link': 'zenoh', **network}.items()}
    return open_link({'swarm': swarm, 'robot': name, **given}, role)


def frame(sender: str, to: str = '', kind: int = TrafficClass.LOG, batch: bytes = b'x') -> Frame:
    """Return a frame that is valid as far as a link can tell."""
    return Frame(FrameHeader(1, kind, 0, sender, to, 1, 1, 1), batch)


def _member(name: str, network: dict[str, Any]) -> None:
    link = zenoh_link(name, **network)
    print('started', flush=True)
    heard: dict[str, float] = {}
    problems: tuple[str, ...] = ()
    while True:
        link.send([frame(name, batch=b'plain text' * 20)])
        now = time.monotonic()
        for arrival in link.take(1000):
            if arrival.header.sender not in heard:
                print(f'hears {arrival.header.sender}', flush=True)
            heard[arrival.header.sender] = now
        for sender in [each for each, at in heard.items() if now - at > LOST_S]:
            del heard[sender]
            print(f'lost {sender}', flush=True)
        if problems != (problems := link.problems()):
            print('problems:', *problems, flush=True)
        time.sleep(PERIOD_S)


if __name__ == '__main__':
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    if sys.argv[1] == 'member':
        _member(sys.argv[2], json.loads(sys.argv[3]))
    else:
        plain = zenoh.Config.from_json5(PLAIN_ROUTER)
        with zenoh.open(router_config(Path(sys.argv[2])) if sys.argv[2:] else plain):
            print('started', flush=True)
            signal.pause()
