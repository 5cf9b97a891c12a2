"""Finds the server that a test node runs."""

import os
import shutil
from importlib import metadata

from ._errors import invalid


def find_program(program: str | os.PathLike[str]) -> str:
    """The PATH comes first. The package fastqueue-server stands in only for the default name."""
    path = shutil.which(program)
    if path is None and program == "fastqueue":
        path = _packaged_program()
    if path is None:
        raise invalid(
            f'There is no program "{program}". Put that of a release in the PATH, or run '
            '"go install ./cmd/fastqueue". Or download the wheel fastqueue_server of a release, and '
            'run "pip install --no-index --find-links . fastqueue-server" (docs/install.md).'
        )
    return path


def _packaged_program() -> str | None:
    """Asks where the binary was installed, because the environment may not be activated."""
    for package in metadata.distributions(name="fastqueue-server"):
        recorded = [file for file in package.files or () if file.name == "fastqueue"]
        # "pip install --target" moves the binary to bin/ after it has recorded the path.
        for file in ("bin/fastqueue", *map(str, recorded)):
            if path := shutil.which(str(package.locate_file(file))):
                return os.path.realpath(path)
    return None
