"""The examples in the documents that need a third-party client."""

import pathlib
import re

ROOT = pathlib.Path(__file__).parents[3]
DOCUMENTED_ADDR = "127.0.0.1:5225"
DOCUMENTED_WIRE3 = "127.0.0.1:5228"


def examples(language: str, mark: str = "run") -> list[tuple[str, str]]:
    """(where, code) of each block of the language that is marked so."""
    found = []
    for document in sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")]):
        text = document.read_text()
        for block in re.finditer(rf"^```{language} {mark}\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
            line = text.count("\n", 0, block.start()) + 1
            found.append((f"{document.relative_to(ROOT)}:{line}", block[1]))
    if not found:
        raise RuntimeError(f"no document has an example in {language}")
    return found


def against(code: str, addr: str, documented: str = DOCUMENTED_ADDR) -> str:
    """The code with the address of a server that runs."""
    if documented not in code:
        raise ValueError(f"an example does not connect to {documented}:\n{code}")
    return code.replace(documented, addr)
