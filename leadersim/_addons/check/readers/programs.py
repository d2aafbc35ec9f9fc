"""The Kubernetes controllers whose defaults are known. The head of `programs.yaml` describes their keys."""

import re
from functools import cache
from itertools import chain
from pathlib import Path

from pydantic import Field, TypeAdapter

from leadersim._addons.check.election import Unit
from leadersim._addons.check.statements import Settings
from sim.syntax import yaml_document

Version = tuple[int, int]

# Mirrors flatten a path with underscores, or as mirrored-OWNER-NAME. Any other prefix makes another program.
_START = r"(^|[/_]|mirrored-(\w+-|sig-storage-)?)"


class KnownProgram(Settings):
    """One entry of `programs.yaml`. One without a name stands for a program that is not known."""

    name: str = ""
    image: str = ""
    command: str = ".*"
    block: str = ""
    preset: str = "controller-runtime"
    switch: tuple[str, ...] = ()
    elects_by_default: bool = True
    names: dict[str, tuple[str, ...]] = Field(default_factory=dict)
    unit: Unit = "duration"
    scales_with: str = ""
    has_config_file: bool = False
    release_gate: str = ""
    gates_off: tuple[str, ...] = ()
    checks_holder_since: str = ""
    versions: tuple[str, str] | None = None
    source: str = ""

    @property
    def variables(self) -> list[str]:
        """The environment variables that affect its election."""
        return [name for name in chain(self.switch, *self.names.values()) if not name.startswith("-")]

    @property
    def flags(self) -> list[str]:
        """The flags that affect its election."""
        return [name for name in chain(self.switch, *self.names.values()) if name.startswith("-")]

    def covers(self, version: Version | None) -> bool:
        """Return whether it describes this version. A tag such as `latest` is taken to be a recent one."""
        if version is None or self.versions is None:
            return bool(self.name)
        oldest, newest = map(_parse_release, self.versions)
        return oldest <= version <= newest

    def checks_holder(self, version: Version | None) -> bool:
        """Return whether this version is known to release a Lease only if it still holds it."""
        if version is None or not self.checks_holder_since:
            return False
        return version >= _parse_release(self.checks_holder_since)


def _parse_release(release: str) -> tuple[int, ...]:
    return tuple(map(int, release.split(".")))


@cache
def programs() -> tuple[KnownProgram, ...]:
    """Return the entries of `programs.yaml`. The last is that of all other programs."""
    path = Path(__file__).parents[1] / "programs.yaml"
    document = yaml_document.parse(path.read_text("utf-8"), path.name)
    return TypeAdapter(tuple[KnownProgram, ...]).validate_python(document.values["programs"])


def of_image(image: str) -> list[KnownProgram]:
    """Return the programs of an image or executable, from any registry and for any architecture."""
    name = re.sub(r"(-(amd64|arm64|fips|ubi\d*))*(:[^/]*)?$", "", image[:300].partition("@")[0])
    return [
        program for program in programs() if program.image and re.search(f"{_START}({program.image})$", name)
    ]


def identify_program(
    image: str, command: str = "", version: Version | None = None, block: str = ""
) -> KnownProgram:
    """Return the program that a block is meant for, or that an image runs with this subcommand."""
    found = [
        program
        for program in programs()
        if program.block and re.search(program.block, block[:1000], re.IGNORECASE)
    ]
    found += [program for program in of_image(image) if re.fullmatch(program.command, command)]
    found.sort(key=lambda program: not program.covers(version))
    return found[0] if found else programs()[-1]
