"""Builds the manual's site with Zensical. scripts/release_site.sh shows how to call it."""

import json
import shutil
import subprocess
import sys
from itertools import pairwise
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.parse import urlsplit

import pages
from assets import HERE, add_assets
from links import broken_links
from llms import add_llms_txt


def write_pages(manual: Path, out: Path) -> None:
    for path in [manual, *sorted(manual.rglob("*"))]:
        page = out / pages.page_of(path).relative_to(manual)
        page.parent.mkdir(parents=True, exist_ok=True)
        try:
            if path.is_dir():
                # The folder's README comes later, and replaces this page.
                page.write_text(pages.folder_page(path, path.relative_to(manual)), "utf-8")
            elif path.suffix in pages.IMAGES:
                shutil.copy(path, page.parent)
            elif path.suffix == ".md":
                page.write_text(pages.text_page(path), "utf-8")
            else:
                page.write_text(pages.source_page(path), "utf-8")
        except ValueError as error:
            sys.exit(f"{path.relative_to(manual)}: {error}")


def navigation(manual: Path) -> list[object]:
    """Makes a section of each part of docs/README.md, with the pages that it is first to link to.

    The text of a link needs its sentence, so an entry has the page's title, up to a colon.
    """
    index = manual / "docs/README.md"
    section = [{"FastQueue": "index.md"}, {"Contents": "docs/index.md"}]
    sections = {"Overview": section}
    listed = {manual / "README.md", index}
    for previous, token in pairwise(pages.markdown.parse(index.read_text("utf-8"))):
        if (previous.type, previous.tag) == ("heading_open", "h2"):
            section = sections[pages.plain_text(token)] = []
        for link in pages.links([token]):
            url = urlsplit(str(link.attrs["href"]))
            target = (index.parent / url.path).resolve()
            if url.scheme or not url.path or target in listed or not target.exists():
                continue
            listed.add(target)
            name = target.name.capitalize() if target.is_dir() else pages.title(target)
            section.append({name.split(": ")[0]: str(pages.page_of(target).relative_to(manual))})
    return [{name: entries} for name, entries in sections.items() if entries]


def library_navigation(libraries: Path) -> list[object]:
    """Makes a section with an entry for each folder that libraries.sh has generated."""
    starts = sorted(libraries.glob("*/index.*"))
    entries = [{one.parent.name: f"libraries/{one.relative_to(libraries)}"} for one in starts]
    return [{"Library APIs": entries}] if entries else []


def build(version: str, manual: Path, libraries: Path, out: Path) -> None:
    with TemporaryDirectory() as directory:
        work = Path(directory)
        write_pages(manual, work / "docs")
        config = (HERE / "config.yaml").read_text("utf-8")
        sections = navigation(manual) + library_navigation(libraries)
        config += f"site_name: FastQueue {version}\nnav: {json.dumps(sections)}\n"
        (work / "mkdocs.yml").write_text(config, "utf-8")
        zensical = [sys.executable, "-m", "zensical", "build", "--strict"]
        subprocess.run(zensical, cwd=work, check=True)

        site = work / "site"
        # This page works only at the root of a web server.
        (site / "404.html").unlink()
        add_assets(site)
        shutil.copytree(libraries, site / "libraries")
        if problems := list(broken_links(site)):
            sys.exit("\n".join(problems))
        # This comes after the check, so that a page cannot pass it with a link to raw Markdown.
        add_llms_txt(version, manual, site)
        shutil.copytree(site, out)


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit("usage: build.py VERSION MANUAL_DIRECTORY LIBRARIES_DIRECTORY NEW_DIRECTORY")
    build(sys.argv[1], Path(sys.argv[2]).resolve(), Path(sys.argv[3]), Path(sys.argv[4]))
