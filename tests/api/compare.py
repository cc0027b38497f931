"""compare.py RELEASED CURRENT [UNSTABLE_MODULE...]

Fails if a program that compiles with the first API may not compile with the second, or if the second would freeze too much.
The types of an unstable module may gain variants and fields.
"""

import sys
from collections.abc import Iterator
from pathlib import Path

from surface import CLOSED, Surface, surface


def breaks(released: Surface, current: Surface, unstable: tuple[str, ...]) -> Iterator[str]:
    for path, signatures in sorted(released.signatures.items()):
        now = current.signatures.get(path, set())
        # Each variant and field has an entry of its own, so a removed one is still found.
        may_grow = path.endswith(CLOSED) and path.startswith(unstable)
        if signatures <= now or may_grow:
            continue
        if now:
            yield f"changed: {path}\n    was {' | '.join(signatures)}\n    now {' | '.join(now)}"
        else:
            yield f"{'changed' if path.endswith(CLOSED) else 'removed'}: {path}"


def bad_additions(released: Surface, current: Surface) -> Iterator[str]:
    known = {path for paths in released.items for path in paths}
    for path in sorted(min(paths) for paths in current.items if paths.isdisjoint(known)):
        if path in current.hidden:
            yield f"new and hidden: {path}\n    move it into `__private`"
        elif path in current.exhaustive:
            yield f"new and exhaustive: {path}\n    add `#[non_exhaustive]`, or move it into `__private`"


def main() -> int:
    released, current = (surface(Path(folder)) for folder in sys.argv[1:3])
    unstable = tuple(f"{module}::" for module in sys.argv[3:])
    broken = list(breaks(released, current, unstable))
    failures = [*broken, *bad_additions(released, current)]
    for path in sorted(current.signatures.keys() - released.signatures.keys()):
        print(f"added: {path}")
    if failures:
        print(*failures, 'See "What is stable" in ARCHITECTURE.md for how to add without breaking.', sep="\n")
    print(f"api: {len(released.signatures) - len(broken)} passed, {len(failures)} failed")
    return 1 if failures or not released.signatures else 0


if __name__ == "__main__":
    sys.exit(main())
