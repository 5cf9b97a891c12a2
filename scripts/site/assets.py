"""Adds the site's own assets, and the licenses of all that it bundles."""

import json
import re
import shutil
import sys
import sysconfig
import tarfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parent.parent
PYTHON_PACKAGES = Path(sysconfig.get_path("purelib"))
THEME = PYTHON_PACKAGES / "zensical_ui/templates"
# install.sh downloads the packages of npm-packages.txt to this folder.
NPM_PACKAGES = Path(sys.prefix) / "npm"


def add_assets(site: Path) -> None:
    shutil.copy(HERE / "style.css", site / "assets")
    shutil.copy(REPOSITORY / "httpd/console/static/icon.svg", site / "assets")
    (shim,) = NPM_PACKAGES.glob("iframe-worker-*.tgz")
    (site / "assets/iframe-worker.js").write_text(packed_file(shim, r"shim/index\.js"), "utf-8")
    (site / "LICENSES.txt").write_text(licenses(), "utf-8")


def licenses() -> str:
    bundled = THEME / "assets/javascripts/LICENSE"
    for name, version in re.findall(r"Package: @?(.+)@(.+)", bundled.read_text("utf-8")):
        if not (NPM_PACKAGES / f"{name.replace('/', '-')}-{version}.tgz").exists():
            sys.exit(f"the theme bundles {name} {version}: add it to scripts/site/npm-packages.txt")

    (theme_license,) = PYTHON_PACKAGES.glob("zensical_ui-*/licenses/LICENSE")
    files = {"FastQueue": REPOSITORY / "LICENSE", "Zensical": theme_license}
    for icons in ("fontawesome", "lucide", "material", "octicons"):
        (files[f"Icons: {icons}"],) = (THEME / ".icons" / icons).glob("LICENSE*")
    texts = {name: path.read_text("utf-8") for name, path in files.items()}
    (spdx,) = NPM_PACKAGES.glob("spdx-license-list-*.tgz")
    for package in sorted(set(NPM_PACKAGES.iterdir()) - {spdx}):
        texts[package.stem] = packed_file(package, r"(LICENSE|license)(\.\w+)?")
    w3c = json.loads(packed_file(spdx, r"licenses/W3C-20150513\.json"))
    texts[f"focus-visible: {w3c['name']}"] = w3c["licenseText"]
    return "\n".join(f"==== {name} ====\n\n{text.rstrip()}\n" for name, text in texts.items())


def packed_file(package: Path, pattern: str) -> str:
    with tarfile.open(package) as archive:
        for member in archive:
            file = re.fullmatch(f"package/{pattern}", member.name) and archive.extractfile(member)
            if file:
                return file.read().decode()
    sys.exit(f"{package.name} has no file that matches {pattern}")
