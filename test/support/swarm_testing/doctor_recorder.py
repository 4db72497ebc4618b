"""Checks a verdict on real runs of the doctor, and on request records the run that passed."""

from __future__ import annotations

import json
import os
from pathlib import Path
import re
import socket
import sys
from typing import Any

from swarm_consensus.core.ros.host_addresses import interface_addresses
from swarm_testing.doctor import DoctorOutput, doctor
from swarm_testing.doctor_verdict import Verdict
from swarm_testing.doctor_views import decode, write_view

_RECORDING = bool(os.environ.get('RECORD_DOCTOR_VIEWS'))
_REPOSITORY = Path(__file__).parents[3]


class ViewRecorder:
    """
    Runs the doctor for one test.

    :param directory: the directory of the test's swarm.yaml and storage.
    """

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._capture = directory / 'doctor_run.json' if _RECORDING else None

    def run(self, *words: str | Path, **options: Any) -> DoctorOutput:
        """Run the doctor; the arguments are those of `doctor`."""
        return doctor(*words, capture=self._capture, **options)

    def check(self, output: DoctorOutput, verdict: Verdict, variant: str = '') -> None:
        """Check the output of the last run. With RECORD_DOCTOR_VIEWS, store its view."""
        name = verdict.view_name(variant)
        # pytest shows no values for assertions outside test files.
        print(name, output)
        verdict.check(output)
        if self._capture is None:
            return
        text = self._capture.read_text()
        replayed = decode(json.loads(text)).judge(self._directory)
        assert DoctorOutput.from_json(replayed.to_json()) == output, 'the view lacks an input'
        write_view(name, json.loads(self._anonymous(text)))

    def _anonymous(self, text: str) -> str:
        """Replace the paths, the name and the addresses of this machine."""
        replacements = {
            str(self._directory): '/fleet',
            sys.prefix: '/venv',
            str(_REPOSITORY): '/repository',
            socket.gethostname(): 'machine',
        }
        for number, address in enumerate(interface_addresses().values(), start=1):
            replacements[address] = f'192.0.2.{number}'
        for private, neutral in replacements.items():
            text = re.sub(rf'(?<!\w){re.escape(private)}(?!\w)', neutral, text)
        return text
