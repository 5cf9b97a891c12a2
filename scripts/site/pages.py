"""Turns the files of the manual into pages for Zensical.

Zensical's dialect of Markdown differs from GitHub's, for example in nested lists and in tables.
So markdown-it renders the text, and only the headings stay Markdown, for the table of contents.
"""

import re
from collections.abc import Iterator
from html import escape
from pathlib import Path
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt
from markdown_it.token import Token
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name
from pygments.util import ClassNotFound

from tabs import with_tabs

IMAGES = {".png", ".svg"}
NOT_SEARCHED = "---\nsearch:\n  exclude: true\n---\n"
markdown = MarkdownIt("commonmark").enable(["table", "strikethrough"])


def text_page(path: Path) -> str:
    tokens = markdown.parse(path.read_text("utf-8"))
    for link in links(tokens):
        link.attrs["href"] = site_url(path, str(link.attrs["href"]))

    anchors: set[str] = set()
    tokens = with_tabs(tokens)
    for index, token in enumerate(tokens):
        if token.type == "fence":
            token.type, token.content = "html_block", code_block(token.content, token.info)
        elif token.type == "heading_open":
            heading, close = tokens[index + 1 : index + 3]
            anchor = github_anchor(plain_text(heading), anchors)
            token.type = heading.type = close.type = "html_block"
            token.content = f"\n{'#' * int(token.tag[1])} "
            close.content = f" {{#{anchor}}}\n\n"
    return str(markdown.renderer.render(tokens, markdown.options, {}))


def source_page(path: Path) -> str:
    """Shows a file such as openapi.yaml, which a browser would only offer to save."""
    code = code_block(path.read_text("utf-8"), path.suffix.removeprefix("."))
    return f"{NOT_SEARCHED}# `{path.name}`\n\n{code}"


def folder_page(path: Path, name: Path) -> str:
    """Lists a folder without a README, as GitHub does."""
    items = "".join(
        f'<li><a href="{site_url(entry, entry.name)}">{escape(title(entry))}</a></li>\n'
        for entry in sorted(path.iterdir())
    )
    note = "" if name.is_relative_to("docs") else f"The repository has all files of `{name}`."
    return f"{NOT_SEARCHED}# {path.name.capitalize()}\n\n{note}\n\n<ul>\n{items}</ul>\n"


def page_of(path: Path) -> Path:
    """Returns the name under which Zensical gets the page for a file or folder."""
    if path.is_dir():
        return path / "index.md"
    if path.name == "README.md":
        return path.with_name("index.md")
    return path if path.suffix == ".md" else path.with_name(path.name + ".md")


def site_url(page: Path, href: str) -> str:
    url = urlsplit(href)
    target = page.parent / unquote(url.path)
    if url.scheme or not url.path or url.path.startswith("/") or target.suffix in IMAGES:
        return href
    path = page_of(target).with_suffix(".html").relative_to(page.parent)
    return url._replace(path=path.as_posix()).geturl()


def title(path: Path) -> str:
    heading = path.suffix == ".md" and re.search(r"(?m)^# (.*)", path.read_text("utf-8"))
    return plain_text(markdown.parseInline(heading[1])[0]) if heading else path.name


def links(tokens: list[Token]) -> Iterator[Token]:
    for token in tokens:
        yield from (child for child in token.children or [] if child.type == "link_open")


def plain_text(inline: Token) -> str:
    parts = inline.children or []
    return "".join(part.content for part in parts if part.type in ("text", "code_inline"))


def github_anchor(heading: str, taken: set[str]) -> str:
    """Names a heading, and adds the name to taken. A second "Traps" becomes "traps-1"."""
    anchor = base = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
    repeats = 0
    while anchor in taken:
        repeats += 1
        anchor = f"{base}-{repeats}"
    taken.add(anchor)
    return anchor


def code_block(code: str, language: str) -> str:
    try:
        lexer = get_lexer_by_name({"mts": "ts", "yml": "yaml"}.get(language, language))
    except ClassNotFound:
        lexer = get_lexer_by_name("text")
    return str(highlight(code, lexer, HtmlFormatter(wrapcode=True)))
