"""Lazy import of OpenCV, so that a process without images does not pay for it."""

from __future__ import annotations

from functools import cache
from typing import Any

from swarm_consensus.core.ros.processes.installation import install_command, numpy_cure
from swarm_consensus.inference.errors import FrameError


@cache
def opencv() -> Any:
    """
    Return the module cv2, set to work in the calling thread.

    :raises FrameError: OpenCV is missing or broken.
    """
    try:
        import cv2
    except ImportError as error:
        command = install_command('opencv-python-headless')
        fix = numpy_cure(error) or f'With ROS 2, install python3-opencv with apt; else: {command}'
        raise FrameError(f'OpenCV cannot be imported ({error}). {fix}') from error
    # Its thread pool would take cores from the model and from the consensus protocols.
    cv2.setNumThreads(1)
    return cv2
