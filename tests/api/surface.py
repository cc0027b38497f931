"""The public API of crates, read from rustdoc's JSON: for each path, what a program that uses it relies on."""

import json
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

Json = Any
Entry = tuple[str, str]

AUTO_TRAITS = {"Send", "Sync"}
# The entries that list everything a struct literal or a match has to name, and an implementation of a trait.
CLOSED = " (complete list)"
REQUIRED = " (required items)"


@dataclass
class Surface:
    # A name of a generic type may have several signatures.
    signatures: dict[str, set[str]] = field(default_factory=dict)
    # For each item, all paths that lead to it.
    items: list[set[str]] = field(default_factory=list)
    # The paths of the structs and enums that cannot grow.
    exhaustive: set[str] = field(default_factory=set)
    # The paths of the items with `#[doc(hidden)]`, other than deprecated names.
    hidden: set[str] = field(default_factory=set)


class Crate:
    def __init__(self, file: Path) -> None:
        document = json.loads(file.read_text())
        self.index: dict[str, Json] = document["index"]
        self.paths: dict[str, Json] = document["paths"]
        self.root: Json = self.index[str(document["root"])]
        # By the ID of an item, the paths at which `walk` has met it.
        self.visited: dict[str, set[str]] = {}

    def items(self, ids: list[int | None]) -> list[Json]:
        return [self.index[str(id_)] for id_ in ids if str(id_) in self.index]

    def text(self, node: Json) -> str:
        """A type or signature, without what may differ between two compatible versions: IDs, and how a type was imported."""
        if isinstance(node, list):
            return "(" + ", ".join(self.text(one) for one in node) + ")"
        if not isinstance(node, dict):
            return str(node)
        if "path" in node and "id" in node:
            path = self.paths.get(str(node["id"]), {}).get("path", node["path"].split("::"))
            # The compiler's own types have the names of the released ones.
            is_inner = "ir" in path or path[-2:] == ["compile", "Compiled"]
            return ("ir::" if is_inner else "") + str(path[-1]) + (self.text(node["args"]) if node["args"] else "")
        if "is_c_variadic" in node:
            inputs = [["self", type_] if name == "self" else type_ for name, type_ in node["inputs"]]
            return f"{self.text(inputs)} -> {self.text(node['output'])}"
        if "where_predicates" in node:
            named = [one for one in node["params"] if not one["kind"].get("type", {}).get("is_synthetic")]
            return self.text(named + node["where_predicates"])
        quiet = {"resolved_path", "type", "args", "angle_bracketed", "generic", "primitive", "trait", "trait_bound"}
        fields = [(key, value) for key, value in node.items() if value and value not in ("none", "'_")]
        return " ".join(self.text(value) if key in quiet else f"{key}[{self.text(value)}]" for key, value in fields)

    def walk(self, path: str, item: Json) -> Iterator[Entry]:
        [(kind, inner)] = item["inner"].items()
        self.visited.setdefault(str(item["id"]), set()).add(path)
        is_open = "non_exhaustive" in item["attrs"]
        if kind == "module":
            for child in self.items(inner["items"]):
                yield from self.child(path, child)
        elif kind == "function":
            yield path + "()", self.text([inner["generics"], inner["sig"]])
            if inner["header"]["is_const"]:
                yield path + "() is const", ""
        elif kind in ("struct", "variant"):
            yield path, kind + self.text(inner.get("generics", ""))
            yield from self.fields(path, inner["kind"], is_open)
        elif kind == "enum":
            yield path, kind + self.text(inner["generics"])
            yield from self.members(path, inner["variants"])
            if not is_open:
                yield path + CLOSED, names(self.items(inner["variants"]))
        elif kind == "trait":
            yield path, self.text([inner["generics"], inner["bounds"], inner["is_dyn_compatible"]])
            yield from self.members(path, inner["items"])
            yield path + REQUIRED, names([one for one in self.items(inner["items"]) if is_required(one)])
        elif kind in ("macro", "proc_macro"):
            yield path + "!", ""
        else:
            yield path, self.text(inner.get("type"))
        if kind in ("struct", "enum"):
            yield from self.implementations(path, inner["impls"])
        elif kind == "trait":
            for one in self.items(inner["implementations"]):
                if not one["inner"]["impl"]["blanket_impl"]:
                    yield f"{path} for {self.text(one['inner']['impl']['for'])}", ""

    def child(self, module: str, item: Json) -> Iterator[Entry]:
        use = item["inner"].get("use")
        if not use:
            if item["name"] and item["name"] != "__private":
                yield from self.walk(f"{module}::{item['name']}", item)
        elif targets := self.items([use["id"]]):
            yield from self.walk(module if use["is_glob"] else f"{module}::{use['name']}", targets[0])
        else:
            # Another crate's item is compared where it is defined.
            yield f"{module}::{use['name']}{'::*' if use['is_glob'] else ''} (re-export)", ""

    def members(self, path: str, ids: list[int | None]) -> Iterator[Entry]:
        for member in self.items(ids):
            yield from self.walk(f"{path}::{member['name']}", member)

    def fields(self, path: str, shape: Json, is_open: bool) -> Iterator[Entry]:
        body = next(iter(shape.values())) if isinstance(shape, dict) else []
        ids = body if isinstance(body, list) else body["fields"]
        has_private = None in ids if isinstance(body, list) else body["has_stripped_fields"]
        for member in self.items(ids):
            yield f"{path}.{member['name']}", self.text(member["inner"]["struct_field"])
        if not is_open and not has_private:
            yield path + CLOSED, names(self.items(ids))

    def implementations(self, path: str, ids: list[int | None]) -> Iterator[Entry]:
        for one in self.items(ids):
            block = one["inner"]["impl"]
            if not block["trait"]:
                yield from self.members(path, block["items"])
            elif not block["blanket_impl"] and not block["is_negative"]:
                trait = self.text(block["trait"])
                if trait in AUTO_TRAITS or not block["is_synthetic"]:
                    yield f"{path}: impl {trait} for {self.text(block['for'])}", ""


def names(items: list[Json]) -> str:
    return ", ".join(sorted(item["name"] for item in items))


def is_required(member: Json) -> bool:
    [(kind, inner)] = member["inner"].items()
    return not inner[{"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[kind]]


def surface(folder: Path) -> Surface:
    """The API of all crates in a folder."""
    found = Surface()
    for file in sorted(folder.glob("*.json")):
        crate = Crate(file)
        for path, signature in crate.walk(crate.root["name"], crate.root):
            found.signatures.setdefault(path, set()).add(signature)
        for id_, paths in crate.visited.items():
            item = crate.index[id_]
            found.items.append(paths)
            if item["inner"].keys() & {"struct", "enum"}:
                found.exhaustive.update(path for path in paths if path + CLOSED in found.signatures)
            if {"other": "#[doc(hidden)]"} in item["attrs"] and not item["deprecation"]:
                found.hidden.update(paths)
    return found
