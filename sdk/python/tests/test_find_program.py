from pathlib import Path

import pytest

from fastqueue._test_program import find_program

BINARY = "global/node_modules/fastqueue-server-linux-amd64/bin/fastqueue"


@pytest.mark.parametrize(("flags", "expected"), [("", BINARY), ("--own-flag", "fastqueue")])
def test_only_the_script_of_pnpm_is_skipped(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    flags: str,
    expected: str,
) -> None:
    script, binary = tmp_path / "fastqueue", tmp_path / BINARY
    binary.parent.mkdir(parents=True)
    binary.touch(0o755)
    script.touch(0o755)
    script.write_text(f'#!/bin/sh\n"$basedir/{BINARY}" {flags}  "$@"\nexit $?\n')
    monkeypatch.setenv("PATH", str(tmp_path))
    assert find_program("fastqueue") == find_program(str(script)) == str(tmp_path / expected)
