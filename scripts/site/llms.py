"""Adds llms.txt (https://llmstxt.org), an index of the manual for language models."""

import re
import shutil
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from urllib.parse import quote, unquote, urlsplit

from markdown_it.token import Token

import pages


def add_llms_txt(version: str, manual: Path, site: Path) -> None:
    # All files keep their paths, so the links in the Markdown work without a change.
    shutil.copytree(manual, site, dirs_exist_ok=True)
    readme = manual / "README.md"
    blocks = [f"# {pages.title(readme)} {version}", f"> {first_paragraph(readme)}"]
    for heading, entries in sections(manual).items():
        if entries:
            blocks += [f"## {heading}", "\n".join(entries)]
    (site / "llms.txt").write_text("\n\n".join(blocks) + "\n", "utf-8")


def sections(manual: Path) -> dict[str, list[str]]:
    """Returns the lines of llms.txt for each part of docs/README.md."""
    index = manual / "docs/README.md"
    parts: dict[str, list[str]] = {}
    entries: list[str] = []  # Links before the first part are left out.
    for previous, token in pairwise(pages.markdown.parse(index.read_text("utf-8"))):
        if (previous.type, previous.tag) == ("heading_open", "h2"):
            entries = parts[pages.plain_text(token)] = []
        else:
            entries.extend(item_entries(manual, token.children or []))
    return parts


def item_entries(manual: Path, item: list[Token]) -> Iterator[str]:
    """Yields a line for each page that a list item of docs/README.md links to.

    The item's text describes the page. If the item is only a link, or if it links to a folder, the
    first paragraph of the page does.
    """
    text = one_line(item)
    for label, href in labelled_links(item):
        url = urlsplit(href)
        if url.scheme or url.netloc or not url.path:
            continue
        target = (manual / "docs" / unquote(url.path)).resolve()
        for page in markdown_files(target):
            name, path = pages.title(page), quote(page.relative_to(manual).as_posix())
            description = text.removeprefix(f"{label}: ")
            if url.fragment:
                description = f'A section of "{name}"'
                name, path = label, f"{path}#{url.fragment}"
            elif text == label or target.is_dir():
                description = first_paragraph(page).removesuffix(":") or text
            name = re.sub(r"[\[\]]", r"\\\g<0>", name)
            yield f"- [{name}]({path}): {description}"


def markdown_files(target: Path) -> list[Path]:
    """Returns the pages behind a link. A folder stands for its README, or else for its pages."""
    if target.is_dir():
        readme = target / "README.md"
        return [readme] if readme.exists() else sorted(target.glob("*.md"))
    return [target] if target.suffix == ".md" else []


def labelled_links(tokens: list[Token]) -> Iterator[tuple[str, str]]:
    """Yields the text and the address of each link."""
    start = 0
    for position, token in enumerate(tokens):
        if token.type == "link_open":
            start = position
        elif token.type == "link_close":
            yield one_line(tokens[start:position]), str(tokens[start].attrs["href"])


def first_paragraph(page: Path) -> str:
    """Returns the first paragraph that has text, and is not part of a list or a quote."""
    for previous, token in pairwise(pages.markdown.parse(page.read_text("utf-8"))):
        text = one_line(token.children or [])
        if text and (previous.type, previous.level) == ("paragraph_open", 0):
            return text
    return ""


def one_line(tokens: list[Token]) -> str:
    """Returns the text without markup. Unlike pages.plain_text, it turns breaks into spaces."""
    text = ""
    for token in tokens:
        if token.type in ("text", "code_inline"):
            text += token.content
        elif token.type in ("softbreak", "hardbreak"):
            text += " "
    return text.strip()
