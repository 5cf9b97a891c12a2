"""Makes language tabs of <details> blocks (folds). The manual has two forms of them:

- One fold with a block of code for each language. A bold line before a block names its tab.
  The block just before the fold is the first tab, unless the fold also has that language.
- Several folds in a row. Each is a tab with the name in its <summary>.

Any other fold stays a fold.
"""

import re
from itertools import count

from markdown_it.token import Token

Tabs = dict[str, list[Token]]

LANGUAGES = {
    "python": "Python",
    "ts": "TypeScript",
    "js": "JavaScript",
    "javascript": "JavaScript",
    "go": "Go",
    "java": "Java",
    "sh": "Shell",
}
FOLD_START = re.compile(r"<details( open)?>\s*<summary>(?P<summary>.*)</summary>\s*")
FOLD_END = "</details>"


def with_tabs(tokens: list[Token]) -> list[Token]:
    tokens = separate_folds(tokens)
    result: list[Token] = []
    numbers = count(1)
    position = 0
    while position < len(tokens):
        tabs, end = folds_at(tokens, position)
        if len(tabs) == 1:
            (content,) = tabs.values()
            tabs = by_language(content)
            first = LANGUAGES.get(result[-1].info) if result else None
            if tabs and first and first not in tabs:
                tabs = {first: [result.pop()], **tabs}
        if len(tabs) > 1:
            result += tab_set(tabs, next(numbers))
            position = end
        else:
            result.append(tokens[position])
            position += 1
    return result


def separate_folds(tokens: list[Token]) -> list[Token]:
    """Gives each </details> a token. Without an empty line, it shares one with the next fold."""
    result = []
    for token in tokens:
        if token.type == "html_block":
            result += [html(part) for part in re.split(rf"({FOLD_END})\s*", token.content) if part]
        else:
            result.append(token)
    return result


def folds_at(tokens: list[Token], position: int) -> tuple[Tabs, int]:
    """Returns the folds that follow each other from a position, and the position after them."""
    folds: Tabs = {}
    while position < len(tokens) and tokens[position].type == "html_block":
        start = FOLD_START.fullmatch(tokens[position].content)
        name = start and re.sub(r"<.*?>", "", start["summary"])
        if not name or name in folds:
            break
        if html(FOLD_END) not in tokens[position:]:
            raise ValueError(f'the fold "{name}" has no {FOLD_END}')
        end = tokens.index(html(FOLD_END), position)
        folds[name] = tokens[position + 1 : end]
        position = end + 1
    return folds, position


def by_language(content: list[Token]) -> Tabs:
    """Splits a fold into its languages. Prose could belong to any of them, so it gives no tabs."""
    tabs: Tabs = {}
    label = None
    for token in content:
        if token.type in ("paragraph_open", "paragraph_close"):
            continue
        if bold := re.fullmatch(r"\*\*([\w ]+)\*\*", token.content):
            label = bold[1]
        elif token.type == "fence" and (name := label or LANGUAGES.get(token.info)):
            tabs.setdefault(name, []).append(token)
        else:
            return {}
    return tabs


def tab_set(tabs: Tabs, number: int) -> list[Token]:
    """Returns the markup of pymdownx.tabbed. The theme links the tabs that have the same name."""
    group = f"__tabbed_{number}"
    inputs = labels = ""
    blocks = []
    for index, (name, content) in enumerate(tabs.items(), 1):
        checked = " checked" if index == 1 else ""
        inputs += f'<input type="radio" name="{group}" id="{group}_{index}"{checked} />'
        labels += f'<label for="{group}_{index}">{name}</label> '
        blocks += [html('<div class="tabbed-block">'), *content, html("</div>")]
    start = (
        f'<div class="tabbed-set tabbed-alternate" data-tabs="{number}:{len(tabs)}">{inputs}'
        f'<div class="tabbed-labels">{labels}</div><div class="tabbed-content">'
    )
    return [html(start), *blocks, html("</div></div>")]


def html(text: str) -> Token:
    return Token("html_block", "", 0, content=text + "\n")
