"""Checks the links of the finished site, except inside the libraries' generated pages."""

from collections.abc import Iterator
from html.parser import HTMLParser
from os.path import normpath
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Page(HTMLParser):
    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors = {""}
        self.links: set[tuple[str, str]] = set()
        self.feed(path.read_text("utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src"):
                self.links.add((tag, value))


def broken_links(site: Path) -> Iterator[str]:
    files = {path for path in site.rglob("*") if path.is_file()}
    own = (path for path in sorted(files) if not path.is_relative_to(site / "libraries"))
    pages = {path: Page(path) for path in own if path.suffix == ".html"}
    for path, page in pages.items():
        name = path.relative_to(site)
        for tag, href in sorted(page.links):
            url = urlsplit(href)
            target = Path(normpath(path.parent / unquote(url.path))) if url.path else path
            if url.scheme or url.netloc:
                if tag != "a":
                    yield f"{name}: {href} needs the network"
            elif target not in files:
                yield f"{name}: {href} does not exist (a new file needs git add)"
            elif target in pages and unquote(url.fragment) not in pages[target].anchors:
                yield f"{name}: {href} names no heading"
