"""
A recording of real robots: UTIAS Multi-Robot Cooperative Localization and Mapping data.

K. Y. K. Leung, Y. Halpern, T. D. Barfoot and H. H. T. Liu, "The UTIAS multi-robot cooperative
localization and mapping dataset", International Journal of Robotics Research, 2011. The archive
holds one dataset; each file's header lists its columns.
"""

from __future__ import annotations

from dataclasses import dataclass
import io
from pathlib import Path
import tarfile

import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.float64]
ROBOTS = (1, 2, 3, 4, 5)


@dataclass(frozen=True, slots=True)
class Recording:
    """
    One MRCLAM dataset.

    :param landmarks: subject -> x, y in m.
    :param measurements: robot -> rows of time in s, subject (0: unknown), range in m, bearing.
    :param odometry: robot -> rows of time, forward velocity in m/s, angular velocity in rad/s.
    :param truth: robot -> rows of time, x, y, heading (continuous); empty without ground truth.
    """

    landmarks: dict[int, Floats]
    measurements: dict[int, Floats]
    odometry: dict[int, Floats]
    truth: dict[int, Floats]

    def pose(self, robot: int, times: Floats) -> Floats:
        """Return the ground-truth x, y and heading, with shape [times, 3]."""
        truth = self.truth[robot]
        columns = [np.interp(times, truth[:, 0], truth[:, column]) for column in (1, 2, 3)]
        return np.stack(columns, axis=-1)


def read(archive: Path) -> Recording:
    """
    Read a dataset from an archive.

    :raises SystemExit: the archive is missing or is not an MRCLAM dataset.
    """
    try:
        with tarfile.open(archive) as files:
            texts = {
                Path(member.name).name: found.read()
                for member in files.getmembers()
                if (found := files.extractfile(member)) is not None
            }
        tables = {name: np.loadtxt(io.BytesIO(text), ndmin=2) for name, text in texts.items()}
        subjects = {int(code): int(subject) for subject, code in tables['Barcodes.dat']}
        measurements = {}
        for robot in ROBOTS:
            table = tables[f'Robot{robot}_Measurement.dat']
            table[:, 1] = [subjects.get(int(code), 0) for code in table[:, 1]]
            measurements[robot] = table
        truth = {}
        for robot in ROBOTS:
            if f'Robot{robot}_Groundtruth.dat' in tables:
                truth[robot] = tables[f'Robot{robot}_Groundtruth.dat']
                truth[robot][:, 3] = np.unwrap(truth[robot][:, 3])
        return Recording(
            {int(row[0]): row[1:3] for row in tables['Landmark_Groundtruth.dat']},
            measurements,
            {robot: tables[f'Robot{robot}_Odometry.dat'] for robot in ROBOTS},
            truth,
        )
    except (OSError, tarfile.TarError, KeyError, ValueError) as error:
        raise SystemExit(f'{archive} is no set of the UTIAS MRCLAM data: {error!r}') from error
