"""The files that the user has named. What a tool must render first is refused, with the command for that."""

import os
import re
import sys
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

from leadersim._addons.check.election import Location
from leadersim._addons.check.readers.documents import (
    IS_TEMPLATE,
    TOO_LARGE,
    Budget,
    ConfigDocument,
    ConfigNode,
    Unreadable,
    parse,
    printable,
    printable_path,
)
from sim.shell import path_argument, quoted
from sim.untrusted.files import is_folder, read_argument, text_of

SIZE_MAX = 16 << 20
"""Bundles of operators reach several MiB, most of it in resource definitions."""
STDIN = "<stdin>"

_KUSTOMIZATIONS = ("kustomization.yaml", "kustomization.yml", "Kustomization")
_TEMPLATES = (".j2", ".jinja", ".jinja2", ".tpl", ".tftpl", ".tmpl", ".ctmpl", ".template", ".erb")


@dataclass(eq=False)
class InputFile:
    """A file as the user named it. `errors` say why it, or a part of it, cannot be read."""

    name: str
    text: str = ""
    documents: list[ConfigDocument] = field(default_factory=list)
    errors: list[Unreadable] = field(default_factory=list)

    @property
    def root(self) -> ConfigNode:
        """The values of its first document that has any."""
        return next((document.root for document in self.documents if document.root), ConfigNode())

    def refuse(self, reason: str) -> None:
        """Give up the whole file."""
        self.documents = []
        self.errors = [Unreadable(Location(self.name), reason)]


def read_files(paths: Iterable[str]) -> list[InputFile]:
    """Read and parse each file once. The path `-` is standard input."""
    distinct = {os.path.abspath(path): path for path in paths}
    files = [InputFile(STDIN if path == "-" else path) for path in distinct.values()]
    for file in files:
        try:
            file.text = _read_text(file.name)
            path = printable_path(file.name)
            start = Location(file.name, 1)
            lines = file.text.split("\n")
            whole = ConfigDocument(Path(file.name).name, start, lines, Budget(file.name), path=path)
            file.documents = list(parse(whole, file.errors))
        except Unreadable as error:
            file.errors.append(error)
        if file.text and (reason := _explain_rendering(file)):
            file.refuse(reason)
    _refuse_patches(files)
    return files


def _read_text(name: str) -> str:
    if is_folder(Path(name)):
        raise Unreadable(Location(name), _explain_folder(Path(name)))
    try:
        data = sys.stdin.buffer.read(SIZE_MAX + 1) if name == STDIN else read_argument(name, SIZE_MAX)
    except PermissionError as error:
        raise Unreadable(Location(name), str(error.strerror)) from None
    except OSError as error:
        raise Unreadable(Location(name), f"{error.strerror}; name a configuration file") from None
    if len(data) > SIZE_MAX or data.count(b"\n") > SIZE_MAX // 32:
        raise Unreadable(Location(name), TOO_LARGE)
    text = text_of(data)
    if "\0" in text:
        raise Unreadable(Location(name), "this is a binary file; name a configuration file, saved as UTF-8")
    return text


def _suggest(*command: str | Path) -> str:
    arguments = [path_argument(word) if isinstance(word, Path) else word for word in command]
    return f"run `{quoted(arguments)} | leadersim check -`"


def _explain_folder(folder: Path) -> str:
    if any(os.path.lexists(folder / name) for name in _KUSTOMIZATIONS):
        return f"this is a kustomization; {_suggest('kubectl', 'kustomize', folder)}"
    if os.path.lexists(folder / "Chart.yaml"):
        return f"this is a Helm chart; {_suggest('helm', 'template', folder)}"
    return "this is a folder; name the files of one deployment"


def _explain_rendering(file: InputFile) -> str:
    """Return how to render a file, or "" if a program reads it as it is."""
    path = Path(file.name)
    root = file.root
    if path.name in _KUSTOMIZATIONS or root["apiVersion"].text.startswith("kustomize.config."):
        return f"this is a kustomization; {_suggest('kubectl', 'kustomize', path.parent)}"
    chart = next((folder for folder in path.parents if os.path.lexists(folder / "Chart.yaml")), None)
    if chart and path.relative_to(chart).parts[0] in ("Chart.yaml", "templates"):
        return f"this is part of a Helm chart; {_suggest('helm', 'template', chart)}"
    if not root["kind"] and (re.search(r"\bvalues\b.*\.ya?ml$", path.name) or root["replicaCount"]):
        return f"these are values for a chart; {_suggest('helm', 'template', chart or 'CHART', '-f', path)}"
    return IS_TEMPLATE if path.suffix in _TEMPLATES else ""


def _refuse_patches(files: list[InputFile]) -> None:
    """Refuse a second definition of a Kubernetes object, which is a patch or belongs to another cluster."""
    seen: dict[tuple[str, str, str], ConfigDocument] = {}
    for file in files:
        for document in file.documents:
            kind = document.root["kind"].text
            name = document.root["metadata"]["name"].text
            first = seen.setdefault((kind, document.root["metadata"]["namespace"].text, name), document)
            if first is not document and kind in ("Deployment", "StatefulSet", "DaemonSet", "ConfigMap"):
                file.refuse(
                    f"the {kind} {printable(name)} is also defined at {first.location}; check one deployment "
                    "at a time, and apply a patch with `kubectl kustomize`"
                )
