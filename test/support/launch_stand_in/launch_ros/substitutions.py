"""Paths from the ament index."""

import shutil

from ament_index_python.packages import get_package_prefix, get_package_share_directory
from launch import LaunchContext
from launch._text import Substitution
from launch.substitutions import SubstitutionFailure


class FindPackageShare(Substitution):
    def __init__(self, package: str) -> None:
        self._package = package

    def perform(self, context: LaunchContext) -> str:
        return str(get_package_share_directory(self._package))


class ExecutableInPackage(Substitution):
    def __init__(self, executable: str, package: str) -> None:
        self._executable = executable
        self._package = package

    def perform(self, context: LaunchContext) -> str:
        directory = f'{get_package_prefix(self._package)}/lib/{self._package}'
        path = shutil.which(self._executable, path=directory)
        if path is None:
            raise SubstitutionFailure(f"executable '{self._executable}' not found in {directory}")
        return path
