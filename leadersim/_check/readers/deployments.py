"""Decides which files belong together, so that those of one deployment never complete another.

A deployment is what a kustomization builds, or else one folder with the files that its Compose files mount.
The files that the user names belong together too, unless two of them have the same name.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from leadersim._check.readers import kustomize
from leadersim._check.readers.documents import ConfigDocument
from leadersim._check.readers.files import InputFile
from leadersim._check.readers.processes import volumes_of

_COMPLETES_OTHERS = re.compile("containers|ConfigMap|RoleBinding|HorizontalPodAutoscaler|services:")


def deployments(files: dict[Path, InputFile]) -> Iterator[list[ConfigDocument]]:
    """Yield the documents of each deployment that mentions an election. Each gets copies of its own."""
    built, consumed = kustomize.build_all(files)
    yield from built
    rest = [file for file in files.values() if file not in consumed and not file.chart]
    named = [file for file in rest if file.is_named]
    if len({file.path.name for file in named}) == len(named):
        yield [replace(document) for file in named for document in file.documents]
        rest = [file for file in rest if not file.is_named]
    folders: dict[Path, list[InputFile]] = {}
    for file in rest:
        folders.setdefault(_folder(file), []).append(file)
    mounts = {file: list(_mounted(file, files, folders)) for file in rest}
    mounted = {file for found in mounts.values() for file in found}
    for folder, own in folders.items():
        members = [file for file in own if file not in mounted]
        members += [other for file in own for other in mounts[file]]
        # Kubebuilder keeps the roles of a workload in a folder beside it.
        roles = [*folders.get(folder / "rbac", ()), *folders.get(folder.parent / "rbac", ())]
        members += [file for file in roles if "containers" not in file.text]
        if any(file.is_named or file.mentions_election for file in members):
            needed = filter(_is_needed, dict.fromkeys(members))
            yield [replace(document, folder=folder) for file in needed for document in file.documents]


def _folder(file: InputFile) -> Path:
    """Return the folder of its deployment. Where objects are sorted by kind, that is the ConfigMaps' one."""
    folder = file.path.parent
    is_kind = folder.name in ("deployments", "statefulsets", "daemonsets")
    return folder.parent / "configmaps" if is_kind and os.path.isdir(folder.parent / "configmaps") else folder


def _is_needed(file: InputFile) -> bool:
    is_small = len(file.text) < 2000 or file.path.suffix not in (".yaml", ".yml", ".json")
    return file.is_named or is_small or file.mentions_election or bool(_COMPLETES_OTHERS.search(file.text))


def _mounted(
    file: InputFile, files: dict[Path, InputFile], folders: dict[Path, list[InputFile]]
) -> Iterator[InputFile]:
    """Yield the files that a Compose file mounts, or builds its images from."""
    if "\nservices:" not in f"\n{file.text}":
        return
    for service in (each for document in file.documents for each in document.root["services"].keys.values()):
        for path in map(Path, volumes_of(service)):
            yield from [files[path]] if path in files else folders.get(path, ())
