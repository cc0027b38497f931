"""An mdBook preprocessor: the first page is the repository's README, and links that leave docs/ lead to SOURCE_URL, or else to this clone."""

import json
import os
import posixpath
import re
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
SOURCE_URL = os.environ.get("SOURCE_URL") or ROOT.as_uri()

# The files that mdBook renders under another name.
RENDERED_AS = {"README.md": "docs/index.md", "docs/README.md": "docs/index.md", "docs/SUMMARY.md": "docs/toc.html"}


def with_book_links(text: str, source: str, page: str) -> str:
    """Rewrites the relative links of the file `source` for its place `page`. Both paths begin at the repository's root."""

    def link(found: re.Match[str]) -> str:
        path = posixpath.normpath(posixpath.join(posixpath.dirname(source), found[1]))
        path = RENDERED_AS.get(path, path)
        target = posixpath.relpath(path, posixpath.dirname(page)) if path.startswith("docs/") else f"{SOURCE_URL}/{path}"
        return f"]({target}"

    return re.sub(r"\]\(([^\s:#)]+)(?=[#)])", link, text)


def rewrite(items: list[Any]) -> None:
    for chapter in (item["Chapter"] for item in items if "Chapter" in item):
        source = page = f"docs/{chapter['source_path']}"
        if page == "docs/README.md":
            source = "README.md"
            chapter["content"] = (ROOT / source).read_text(encoding="utf-8")
        chapter["content"] = with_book_links(chapter["content"], source, page)
        rewrite(chapter["sub_items"])


# mdBook first asks with arguments whether its renderer is supported.
if len(sys.argv) == 1:
    _, book = json.load(sys.stdin.buffer)
    rewrite(book["items"])
    json.dump(book, sys.stdout)
