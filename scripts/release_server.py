#!/usr/bin/env python3
"""Packs a binary of a release as a wheel and as an npm package. scripts/release.sh calls it.

    scripts/release_server.py v1.2.3 dist linux/amd64

Both packages install the binary itself as the command fastqueue, so no wrapper has to pass on
signals and exit codes. The same input and the same version of zlib always give the same files.
"""

import base64
import calendar
import gzip
import hashlib
import io
import json
import re
import stat
import sys
import tarfile
import zipfile
from pathlib import Path

SUMMARY = "Server and command line of FastQueue, a replicated job queue"
FILE_TIME = (1980, 1, 1, 0, 0, 0)  # the earliest time that ZIP can store

# The Linux binaries are static, so they run with glibc and with musl. Go 1.27 needs macOS 13.
WHEEL_PLATFORMS = {
    "linux/amd64": "manylinux2014_x86_64.musllinux_1_1_x86_64",
    "linux/arm64": "manylinux2014_aarch64.musllinux_1_1_aarch64",
    "darwin/amd64": "macosx_13_0_x86_64",
    "darwin/arm64": "macosx_13_0_arm64",
}
NPM_CPUS = {"amd64": "x64", "arm64": "arm64"}


def file_mode(path: str) -> int:
    return 0o755 if path.endswith("/fastqueue") else 0o644


def lines(*texts: str) -> bytes:
    return "".join(text + "\n" for text in texts).encode()


def record_line(path: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
    return f"{path},sha256={digest},{len(content)}"


def write_wheel(out: Path, version: str, platform: str, binary: bytes, licenses: bytes) -> None:
    version = version.replace("-alpha.", "a").replace("-beta.", "b").replace("-rc.", "rc")
    name, tags = f"fastqueue_server-{version}", WHEEL_PLATFORMS[platform]
    files = {
        f"{name}.data/scripts/fastqueue": binary,
        f"{name}.dist-info/licenses/LICENSES.txt": licenses,
        f"{name}.dist-info/METADATA": lines(
            "Metadata-Version: 2.4",
            "Name: fastqueue-server",
            f"Version: {version}",
            f"Summary: {SUMMARY}",
            "License-Expression: Apache-2.0",
            "License-File: LICENSES.txt",
            "Classifier: Private :: Do Not Upload",
        ),
        f"{name}.dist-info/WHEEL": lines(
            "Wheel-Version: 1.0",
            "Generator: fastqueue",
            "Root-Is-Purelib: false",
            *(f"Tag: py3-none-{tag}" for tag in tags.split(".")),
        ),
    }
    record = f"{name}.dist-info/RECORD"
    files[record] = lines(*(record_line(*file) for file in files.items()), f"{record},,")
    with zipfile.ZipFile(out / f"{name}-py3-none-{tags}.whl", "w") as wheel:
        for path, content in files.items():
            entry = zipfile.ZipInfo(path, FILE_TIME)
            entry.external_attr = (stat.S_IFREG | file_mode(path)) << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED)


def write_npm(out: Path, version: str, platform: str, binary: bytes, licenses: bytes) -> None:
    system, architecture = platform.split("/")
    # With a name for each platform, a project can list all of them as optional dependencies.
    name = f"fastqueue-server-{system}-{architecture}"
    manifest = {
        "name": name,
        "version": version,
        "description": SUMMARY,
        "license": "Apache-2.0",
        "private": True,
        "os": [system],
        "cpu": [NPM_CPUS[architecture]],
        "bin": {"fastqueue": "bin/fastqueue"},
        "preferUnplugged": True,  # otherwise Yarn would keep the binary in a ZIP file
    }
    files = {
        "package/package.json": lines(json.dumps(manifest, indent=2)),
        "package/LICENSES.txt": licenses,
        "package/bin/fastqueue": binary,
    }
    with (
        gzip.GzipFile(out / f"{name}-{version}.tgz", "wb", compresslevel=6, mtime=0) as compressed,
        tarfile.open(fileobj=compressed, mode="w", format=tarfile.USTAR_FORMAT) as tarball,
    ):
        for path, content in files.items():
            entry = tarfile.TarInfo(path)
            entry.size, entry.mode = len(content), file_mode(path)
            entry.mtime = calendar.timegm(FILE_TIME)
            tarball.addfile(entry, io.BytesIO(content))


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit("usage: scripts/release_server.py TAG DIRECTORY PLATFORM")
    tag, out, platform = sys.argv[1], Path(sys.argv[2]), sys.argv[3]
    if not re.fullmatch(r"v\d+\.\d+\.\d+(-(alpha|beta|rc)\.\d+)?", tag):
        sys.exit(f"the tag is {tag}: use a form such as v1.2.3 or v1.2.3-rc.1")
    if platform not in WHEEL_PLATFORMS:
        sys.exit(f"the platform is {platform}: use one of {', '.join(WHEEL_PLATFORMS)}")
    try:
        binary = (out / f"fastqueue-{tag}-{platform.replace('/', '-')}").read_bytes()
        licenses = (out / "LICENSES.txt").read_bytes()
    except OSError as error:
        sys.exit(f"cannot read {error.filename}, which scripts/release.sh builds: {error.strerror}")
    write_wheel(out, tag.removeprefix("v"), platform, binary, licenses)
    write_npm(out, tag.removeprefix("v"), platform, binary, licenses)


if __name__ == "__main__":
    main()
