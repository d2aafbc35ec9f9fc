"""Applies the patches, replica counts and images of a kustomization, and keeps the line of each value.

A base alone, or a patch alone, says something else than what is deployed. Objects keep the names that their
files give them. What cannot be applied here makes the workloads skipped, with `ConfigDocument.skip_reason`.

Source: the reference of `kustomization.yaml` for Kustomize 5, and RFC 6902.
"""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from pathlib import Path

from leadersim._check.readers.documents import ConfigDocument, ConfigNode, Unreadable, parse, with_root
from leadersim._check.readers.files import InputFile

NAMES = ("kustomization.yaml", "kustomization.yml", "Kustomization")
_LISTS_BY_NAME = ("containers", "initContainers", "env", "volumes", "volumeMounts")
_NOT_APPLIED = "a kustomization changes it in a way that is not read; pass the output of `kustomize build`"
_CHANGES_ELECTION = re.compile(r"(?i)spec[./]replicas|\breplicas:|leader.?elect|[./]args\b")


def build_all(files: dict[Path, InputFile]) -> tuple[list[list[ConfigDocument]], set[InputFile]]:
    """Return the documents of each kustomization that no other includes, and the files that all consume."""
    tops = [file for file in files.values() if file.path.name in NAMES and not file.chart]
    inputs = {top: _inputs(top, files, set()) for top in tops}
    included = {file for top in tops for file in inputs[top] if top not in inputs.get(file, ())}
    built = []
    for top in tops:
        if top not in included and any(file.mentions_election for file in inputs[top]):
            for file in inputs[top]:
                file.is_built = True
            try:
                built.append(_Build(files, top).documents())
            except Unreadable as error:
                top.errors.append(error)
    folders = {top.path.parent for top in tops}
    unused = {file for file in files.values() if file.path.parent in folders and _is_patch(file)}
    return built, {*tops, *included, *unused}


def _is_patch(file: InputFile) -> bool:
    is_partial = "containers:" in file.text and "selector:" not in file.text and "patch" in file.path.name
    return not file.is_named and (is_partial or "- op:" in file.text)


def _root(file: InputFile) -> ConfigNode:
    return next((document.root for document in file.documents if document.root), ConfigNode())


def _referenced(file: InputFile, reference: ConfigNode, files: dict[Path, InputFile]) -> InputFile | None:
    text = (reference["path"] or reference).text.rpartition("=")[2]
    path = Path(os.path.normpath(file.path.parent / text))
    candidates = (path, *(path / name for name in NAMES)) if text else ()
    return next((files[each] for each in candidates if each in files), None)


def _patches(root: ConfigNode) -> list[ConfigNode]:
    return [*root["patchesStrategicMerge"].items, *root["patches"].items, *root["patchesJson6902"].items]


def _missing(file: InputFile, references: list[ConfigNode], files: dict[Path, InputFile]) -> list[ConfigNode]:
    """Return the paths and URLs that are neither among the files nor excluded."""
    paths = (each["path"] or each for each in references if not _referenced(file, each, files))
    return [
        each
        for each in paths
        if re.fullmatch(r"[^\n{]+", each.text)  # and not an inline patch
        and not file.project.excludes(file.path.parent / each.text)
    ]


def _inputs(file: InputFile, files: dict[Path, InputFile], found: set[InputFile]) -> set[InputFile]:
    """Add a file to `found`, and all that it refers to if it is a kustomization."""
    found.add(file)
    root = _root(file) if file.path.name in NAMES else ConfigNode()
    references = [each for key in ("resources", "bases", "components") for each in root[key].items]
    file.lacks = _missing(file, references + _patches(root), files)
    file.lacks += root["helmCharts"].items + root["helmChartInflationGenerator"].items
    for reference in references + _patches(root) + root.all("configMapGenerator", "files"):
        if (other := _referenced(file, reference, files)) and other not in found:
            _inputs(other, files, found)
    return found


@dataclass(slots=True)
class _Build:
    """The build of one kustomization. Its objects are copies of documents, whose nodes are never changed."""

    files: dict[Path, InputFile]
    top: InputFile
    generated: list[ConfigDocument] = field(default_factory=list)
    affixes: list[tuple[str, str]] = field(default_factory=list)
    is_partial: bool = False

    def documents(self) -> list[ConfigDocument]:
        """Return the objects, and the configuration files inside them."""
        objects = self._built(self.top, [], ())
        # Overlays that one kustomization joins have the same names here, so their ConfigMaps are ambiguous.
        names = Counter(
            (each.root["kind"].text, each.namespace, each.root["metadata"]["name"].text) for each in objects
        )
        for each in objects:
            mounted = each.root.all("spec", "template", "spec", "volumes", "configMap", "name")
            if any(names["ConfigMap", each.namespace, name.text] > 1 for name in mounted):
                each.skip_reason = _NOT_APPLIED
        found = [each for built in objects for each in with_root(built)] + self.generated
        return [replace(each, folder=self.top.path.parent, overlay=self.top.whole.path) for each in found]

    def _built(
        self, file: InputFile, objects: list[ConfigDocument], above: tuple[InputFile, ...]
    ) -> list[ConfigDocument]:
        self.top.whole.budget.spend(100)
        if file in above:
            raise Unreadable(file.whole.location, "this kustomization includes itself; remove the cycle")
        if file.path.name not in NAMES:
            return [replace(each) for each in file.documents if each.root and not each.outer]
        root = _root(file)
        self.is_partial = self.is_partial or bool(file.lacks)
        if _missing(file, _patches(root), self.files):  # it may change anything
            objects.clear()
            return objects
        for other in self._each(file, root["resources"].items + root["bases"].items):
            objects += self._built(other, [], (*above, file))
        for generator in root["configMapGenerator"].items:
            self._generate(file, generator, objects)
        for other in self._each(file, root["components"].items):
            self._built(other, objects, (*above, file))
        for patch in _patches(root):
            self._patch(file, patch, objects)
        self._transform(file, objects)
        self.affixes.append((root["namePrefix"].text, root["nameSuffix"].text))
        return objects

    def _each(self, file: InputFile, references: list[ConfigNode]) -> Iterator[InputFile]:
        return filter(None, (_referenced(file, reference, self.files) for reference in references))

    def _generate(self, file: InputFile, generator: ConfigNode, objects: list[ConfigDocument]) -> None:
        name = generator["name"]
        root = ConfigNode(keys={"kind": ConfigNode("ConfigMap"), "metadata": ConfigNode(keys={"name": name})})
        for reference in generator["files"].items:
            key = Path(reference.text.partition("=")[0]).name
            self.generated = [d for d in self.generated if (d.owner, d.name) != (name.text, key)]
            for other in self._each(file, [reference]):
                self.generated += [
                    replace(d, name=key, outer=(("", root), *d.outer)) for d in other.documents
                ]
        pairs = ((each, *each.text.partition("=")) for each in generator["literals"].items)
        root.keys["data"] = ConfigNode(
            keys={key: each.saying(value.strip('"')) for each, key, _, value in pairs}
        )
        root.keys["data"].location = generator.location
        for earlier in self._targets(ConfigNode(keys={"kind": root["kind"], "name": name}), objects):
            objects.remove(earlier)
            root = _merged(earlier.root, root) if generator["behavior"].text == "merge" else root
        if not generator["envs"]:  # otherwise its content is not known, like that of a missing ConfigMap
            objects.append(replace(file.documents[0], root=root))

    def _patch(self, file: InputFile, patch: ConfigNode, objects: list[ConfigDocument]) -> None:
        if other := _referenced(file, patch, self.files):
            parts = other.documents
            file.errors += other.errors
        else:
            text = patch["patch"] or patch
            start = text.location.below(1) if text.source else text.location
            parts = list(parse(replace(file.whole, location=start, lines=text.text.split("\n")), file.errors))
        for part in (each for each in parts if each.root and not each.outer):
            own = ConfigNode(keys=part.root["metadata"].keys | {"kind": part.root["kind"]})
            targets = self._targets(patch["target"] or own, objects)
            if not targets and not self.is_partial:  # a missing base is reported only once
                objects.append(replace(part, skip_reason=_NOT_APPLIED))
            is_selected = patch["target"]["labelSelector"] or patch["target"]["annotationSelector"]
            for target in targets:
                if not is_selected:
                    _apply(part.root, target)
                elif _CHANGES_ELECTION.search("\n".join(part.lines)):
                    target.skip_reason = _NOT_APPLIED

    def _targets(self, target: ConfigNode, objects: list[ConfigDocument]) -> list[ConfigDocument]:
        """Return the objects with a kind and a name. Of a pattern, only `.*` and `|` are understood."""

        def matches(key: str, text: str) -> bool:
            choices = (target[key].text or "*").strip("^($)").replace(".*", "*").split("|")
            return any(fnmatchcase(text, choice) for choice in choices)

        found = []
        for each in (each for each in objects if matches("kind", each.root["kind"].text)):
            names = [each.root["metadata"]["name"].text]
            for prefix, suffix in filter(any, self.affixes):
                names += [prefix + names[0] + suffix, prefix + names[-1] + suffix]
            if any(matches("name", name) for name in names):
                found.append(each)
        return [each for each in found if matches("namespace", each.namespace)] or found

    def _transform(self, file: InputFile, objects: list[ConfigDocument]) -> None:
        root = _root(file)
        workloads = [each for each in objects if each.root["spec"]["template"]]
        for entry in root["replicas"].items:
            for target in self._targets(entry, workloads):
                _apply(ConfigNode(keys={"spec": ConfigNode(keys={"replicas": entry["count"]})}), target)
        texts = [
            node.text for node in root.all("replacements", "targets", "fieldPaths") + root.all("transformers")
        ]
        texts += [
            other.text for other in self._each(file, root.all("replacements") + root.all("transformers"))
        ]
        for workload in workloads:
            for entry in root["images"].items:
                _set_image(workload, entry)
            if any(map(_CHANGES_ELECTION.search, texts)):
                workload.skip_reason = _NOT_APPLIED


def _set_image(workload: ConfigDocument, entry: ConfigNode) -> None:
    path = ["spec", "template", "spec", "containers"]
    for index, container in enumerate(workload.root["spec"]["template"]["spec"]["containers"].items):
        name = re.sub("[:@][^/]*$", "", container["image"].text)  # a colon before a slash begins a port
        if name == entry["name"].text:
            version = container["image"].text.removeprefix(name)
            if entry["newTag"]:
                version = f":{entry['newTag'].text}"
            elif entry["digest"]:
                version = f"@{entry['digest'].text}"
            image = entry.saying((entry["newName"].text or name) + version)
            workload.root = _edited(workload.root, [*path, str(index), "image"], "replace", image)


def _apply(patch: ConfigNode, target: ConfigDocument) -> None:
    """Apply a strategic merge patch, or the operations of a JSON patch."""
    if patch.keys:
        content = {key: node for key, node in patch.keys.items() if key not in ("kind", "metadata")}
        target.root = _merged(target.root, ConfigNode(keys=content))
    for step in patch.items:
        try:
            path = step["path"].text.split("/", 50)[1:]
            target.root = _edited(target.root, path, step["op"].text, step["value"])
        except (ValueError, IndexError):
            target.skip_reason = _NOT_APPLIED


def _merged(base: ConfigNode, patch: ConfigNode, key: str = "") -> ConfigNode:
    if patch["$patch"].text == "delete":
        return ConfigNode()
    if patch.is_null:
        return patch
    if base.keys and (patch.keys or not patch) and not patch["$patch"]:
        changed = {name: _merged(base[name], node, name) for name, node in patch.keys.items()}
        return replace(base, keys=base.keys | changed)
    if key not in _LISTS_BY_NAME or any(item["$patch"].text == "replace" for item in patch.items):
        return patch
    earlier = {item["name"].text: item for item in base.items}
    patched = [_merged(earlier.pop(item["name"].text, ConfigNode()), item) for item in patch.items]
    return replace(patch, items=[*filter(None, patched), *earlier.values()])


def _edited(node: ConfigNode, path: list[str], operation: str, value: ConfigNode) -> ConfigNode:
    if operation == "test":
        return node
    if operation not in ("add", "replace", "remove"):
        raise ValueError(operation)
    if not path:
        return value
    step, *rest = path
    if not node.items and step not in ("-", "0"):
        return replace(node, keys=node.keys | {step: _edited(node[step], rest, operation, value)})
    items = list(node.items)
    index = len(items) if step == "-" else int(step)
    if rest or operation == "replace":
        items[index] = _edited(items[index], rest, operation, value)
    elif operation == "add":
        items.insert(index, value)
    else:
        del items[index]
    return replace(node, items=items)
