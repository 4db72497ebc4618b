"""Parameter files. The only substitution that they may contain is `$(var name)`."""

from pathlib import Path
import re

from launch import LaunchContext
from launch._text import Text, expand
from launch.substitutions import LaunchConfiguration, SubstitutionFailure

from launch_ros._files import temporary_file


class ParameterFile:
    def __init__(self, param_file: Text, *, allow_substs: bool = False) -> None:
        self._path = param_file
        self._allow_substs = allow_substs

    def evaluate(self, context: LaunchContext) -> Path:
        path = Path(expand(context, self._path))
        if not self._allow_substs:
            return path
        content = re.sub(
            r'\$\(var (\w+)\)',
            lambda match: LaunchConfiguration(match[1]).perform(context),
            path.read_text(),
        )
        if '$(' in content:
            raise SubstitutionFailure(f'unknown substitution in {path}')
        return Path(temporary_file(content))
