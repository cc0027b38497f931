"""What stops a step, and how it is shown."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

START_OVER = "run `abort`, and start over"
NAMES_SHOWN = 12


class Problem(Exception):
    """What went wrong, and what to do."""


@dataclass(frozen=True)
class Finding:
    """Findings with the same text are shown as one, with their names. `fix` is a statement for the source."""

    text: str
    name: str = ""
    fix: str = ""
    is_note: bool = False


def note(text: str, name: str = "") -> Finding:
    """What does not stop a move, but should be known before it."""
    return Finding(text, name, is_note=True)


def listed(names: list[str]) -> str:
    more = len(names) - NAMES_SHOWN
    return ", ".join(names[:NAMES_SHOWN]) + (f", and {more} more" if more > 0 else "")


def grouped(findings: Iterable[Finding]) -> list[str]:
    groups: dict[str, list[str]] = {}
    for finding in dict.fromkeys(findings):
        groups.setdefault(finding.text, []).append(finding.name)
    return [f"{text}\n    {listed(names)}" if any(names) else text for text, names in groups.items()]


def script(findings: Iterable[Finding]) -> str:
    return "".join(dict.fromkeys(f"{finding.fix};\n" for finding in findings if finding.fix))


def refuse(findings: Iterable[Finding], advice: str = "") -> None:
    """Prints the notes, and raises all other findings at once."""
    findings = list(findings)
    for text in grouped(finding for finding in findings if finding.is_note):
        print(f"note: {text}")
    if lines := "".join(f"\n- {text}" for text in grouped(finding for finding in findings if not finding.is_note)):
        if fixes := script(findings):
            advice += f"\n\n-- The script: run it in the source's database, as an administrator.\n{fixes}"
        raise Problem(f"this is in the way:{lines}\n{advice}".strip())
