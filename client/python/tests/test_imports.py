"""The package's modules import each other without a cycle, so that each can be read after those it builds on."""

import ast
import graphlib
import importlib.util
import pathlib
import unittest

SOURCE = pathlib.Path(__file__).parents[1] / "src"


def module_name(path: pathlib.Path) -> str:
    return ".".join(path.relative_to(SOURCE).with_suffix("").parts).removesuffix(".__init__")


def imports_of(path: pathlib.Path, modules: set[str]) -> set[str]:
    """Return what a file imports anywhere, also inside functions and under TYPE_CHECKING."""
    package, found = module_name(path.with_name("__init__.py")), set()
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.Import):
            found |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom):
            parent = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
            names = (f"{parent}.{alias.name}" for alias in node.names)
            found |= {name if name in modules else parent for name in names}
    return found & modules


class Imports(unittest.TestCase):
    def test_there_is_no_cycle(self) -> None:
        paths = {module_name(path): path for path in SOURCE.rglob("*.py")}
        graph = {name: imports_of(path, set(paths)) for name, path in paths.items()}
        self.assertLessEqual({"ticketlock._wire", "ticketlock._cancelling"}, graph["ticketlock._lock"])
        try:
            graphlib.TopologicalSorter(graph).prepare()
        except graphlib.CycleError as error:
            self.fail(f"{' imports '.join(reversed(error.args[1]))}: describe what is needed in a Protocol instead")
