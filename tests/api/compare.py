"""compare.py RELEASED CURRENT: fails if a program that compiles with the first API may not compile with the second."""

import sys
from pathlib import Path

from surface import CLOSED, surface

# Parameters that take more than they did, by the end of the function's path: the released bound, and the current one.
# `widened_parameters_take_what_they_took` in tests/compiler/upgrade.rs proves each.
WIDENED: dict[str, tuple[str, str]] = {"::Service::file()": ("Into(String)", "FileText")}


def widened(path: str, signature: str) -> str:
    for end, (released, current) in WIDENED.items():
        if path.endswith(end):
            signature = signature.replace(released, current)
    return signature


def main() -> int:
    released, current = (surface(Path(folder)) for folder in sys.argv[1:3])
    broken = 0
    for path, signatures in sorted(released.items()):
        now = current.get(path, set())
        if all(widened(path, signature) in now for signature in signatures):
            continue
        broken += 1
        if now:
            print(f"changed: {path}\n    was {' | '.join(signatures)}\n    now {' | '.join(now)}")
        else:
            print(f"{'changed' if path.endswith(CLOSED) else 'removed'}: {path}")
    if broken:
        print('See "What is stable" in ARCHITECTURE.md for how to add without breaking.')
    print(f"api: {len(released) - broken} passed, {broken} failed")
    return 1 if broken or not released else 0


if __name__ == "__main__":
    sys.exit(main())
