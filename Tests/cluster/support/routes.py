"""The routes that the reference lists."""

import re
from pathlib import Path

from support.harness import ROOT


def documented_routes() -> list[str]:
    """`METHOD PATH` of each, in the order of the table in docs/reference/http-api.md."""
    text = Path(ROOT, "docs/reference/http-api.md").read_text(encoding="utf-8")
    table = text.split("## Routes")[1].split("\n\n")[1]
    routes = []
    for line in table.splitlines()[2:]:
        method, folder = "", ""
        for word in re.findall(r"`([^`]+)`", line.split("|")[1]):
            if " " in word:
                method, path = word.split(" ")
                folder = path.rsplit("/", 1)[0]
            else:
                path = folder + word
            routes.append(f"{method} {path}")
    return list(dict.fromkeys(routes))
