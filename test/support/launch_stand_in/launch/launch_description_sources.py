"""Loads launch files."""

from importlib.machinery import SourceFileLoader
from types import ModuleType

from launch._text import Text, expand
from launch.launch_context import LaunchContext
from launch.launch_description import LaunchDescription


def get_launch_description_from_python_launch_file(
    python_launch_file_path: str,
) -> LaunchDescription:
    module = ModuleType('python_launch_file')
    module.__file__ = python_launch_file_path
    SourceFileLoader(module.__name__, python_launch_file_path).exec_module(module)
    description: LaunchDescription = module.generate_launch_description()
    return description


class PythonLaunchDescriptionSource:
    def __init__(self, launch_file_path: Text) -> None:
        self._path = launch_file_path

    def get_launch_description(self, context: LaunchContext) -> LaunchDescription:
        return get_launch_description_from_python_launch_file(expand(context, self._path))


class AnyLaunchDescriptionSource(PythonLaunchDescriptionSource):
    """The real class also loads XML and YAML."""
