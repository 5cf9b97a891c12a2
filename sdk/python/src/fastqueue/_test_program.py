"""Finds the server that a test node runs."""

import os
import re
import shutil
from importlib import metadata

from ._errors import invalid

_PNPM_CALL = rb'(?m)^"\$basedir/(.*/fastqueue-server-[\w-]+/bin/fastqueue)" +"\$@"$'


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
    return _behind_pnpm_script(path) or path


def _behind_pnpm_script(path: str) -> str | None:
    """pnpm wraps the binary in a script. Killing that script would leave the server running."""
    try:
        with open(path, "rb") as file:
            call = re.search(_PNPM_CALL, file.read(65536))
    except OSError:
        return None
    return shutil.which(os.path.join(os.path.dirname(path), os.fsdecode(call[1]))) if call else None


def _packaged_program() -> str | None:
    """Asks where the binary was installed, because the environment may not be activated."""
    for package in metadata.distributions(name="fastqueue-server"):
        recorded = [file for file in package.files or () if file.name == "fastqueue"]
        # "pip install --target" moves the binary to bin/ after it has recorded the path.
        for file in ("bin/fastqueue", *map(str, recorded)):
            if path := shutil.which(str(package.locate_file(file))):
                return os.path.realpath(path)
    return None
