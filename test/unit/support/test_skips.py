"""Under CI=true, only listed skips pass."""

import os
from pathlib import Path
import shutil
import subprocess
import sys

import pytest

TEST = Path(__file__).resolve().parents[2]
FILES = {
    'test_listed.py': "import pytest\ndef test_it():\n    pytest.skip('this needs root')\n",
    'test_unlisted.py': "import pytest\ndef test_it():\n    pytest.skip('no reason')\n",
    'test_module.py': "import pytest\npytest.importorskip('a_deleted_module')\n",
}


@pytest.mark.parametrize(
    ('ci', 'summary'), [('true', '1 failed, 1 skipped, 1 error'), ('', '3 skipped')]
)
def test_an_unlisted_skip_fails_only_in_ci(tmp_path, ci, summary):
    shutil.copy(TEST / 'conftest.py', tmp_path)
    # pytest 7 accepts a path option only if there is a configuration file.
    (tmp_path / 'pytest.ini').write_text('[pytest]')
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    options = ['-q', '--continue-on-collection-errors', '-o', f'pythonpath={TEST / "support"}']
    result = subprocess.run(
        [sys.executable, '-m', 'pytest', *options],
        cwd=tmp_path,
        env={**os.environ, 'CI': ci},
        capture_output=True,
        text=True,
    )
    assert result.stdout.splitlines()[-1].startswith(summary), result.stdout
