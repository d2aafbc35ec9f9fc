"""What to run, where, and how to say it: the flags that all commands share which run something."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import click

from leadersim.cli.output.console import (
    color_option,
    find_modules_here,
    read_names,
    read_seed,
    read_seeds_or_count,
    warn,
)


@dataclass(frozen=True, slots=True)
class Request:
    """The scenarios and the flags of one command; `seeds` is None where the scenarios' own are meant."""

    paths: tuple[str, ...]
    seeds: range | None = None
    vary: tuple[str, ...] = ()
    protocols: tuple[str, ...] = ()
    overrides: tuple[str, ...] = ()
    out: Path | None = None
    jobs: int | None = None
    scheduler: str | None = None
    resume: bool = False
    trusted: bool | Collection[str] = False  # as in `leadersim.load`
    as_json: bool = False
    verbose: bool = False
    quiet: bool = False

    @classmethod
    def of(
        cls,
        seed: int | None,
        seeds: range | None,
        trust: bool,
        safety: bool = False,
        allow_code: bool = True,
        **flags: Any,
    ) -> Request:
        """Return the request; --seed is a range of one. Modules and files that are named here are trusted.

        safety: what a scenario expects of its own protocol is not judged, only what the protocol promises.
        allow_code: False for --dry-run, which refuses --trust and modules before anything is importable.
        """
        from sim.schema.trust import modules, words

        if seed is not None and seeds is not None:
            raise click.UsageError("--seed and --seeds exclude each other", click.get_current_context())
        if safety:
            flags["overrides"] = ("preconditions=[]", "expect=safety", *flags["overrides"])
        named = words([*flags["protocols"], *flags["overrides"], *flags["vary"]])
        if not allow_code and (trust or modules(named)):
            raise click.UsageError("--dry-run runs no code, so it takes neither --trust nor a module")
        find_modules_here(None if trust else modules(named))
        seeds = seeds if seed is None else range(seed, seed + 1)
        return cls(seeds=seeds, trusted=trust or named, **flags)

    @property
    def is_many(self) -> bool:
        """Whether a scenario is to be run more than once."""
        several = max(len(self.seeds or ()), len(self.protocols)) > 1
        return several or bool(self.vary or self.scheduler or self.resume)


def request_options(command: Any) -> Any:
    """Add the scenarios and the flags of `Request`."""
    for option in reversed(_OPTIONS):
        command = option(command)
    return command


_OPTIONS = (
    click.argument("paths", metavar="SCENARIO...", nargs=-1),
    click.option(
        "--seeds", type=read_seeds_or_count, metavar="N|A..B",
        help="Run N times, with seeds 0 to N-1; or with each seed from A to B.",
    ),
    click.option("--seed", type=read_seed, metavar="N", help="Run with this seed only."),
    click.option(
        "--set", "overrides", metavar="K=V", multiple=True,
        help="Change a value of the scenario: --set network.loss=5%. May be repeated.",
    ),
    click.option(
        "--vary", metavar="K=V,V", multiple=True,
        help="Run with each of these values: --vary network.loss=0%,5%. May be repeated.",
    ),
    click.option(
        "--protocol", "protocols", metavar="NAME,NAME", callback=read_names,
        help="Use another protocol, or each of several; mine:SPEC is in mine.py.",
    ),
    click.option("--out", "-o", metavar="DIR", type=click.Path(path_type=Path), help="Save results there."),
    click.option("--json", "as_json", is_flag=True, help="Print JSON."),
    click.option("--verbose", "-v", is_flag=True, help="Show all of one run; of many, a line each."),
    click.option("--quiet", "-q", is_flag=True, help="Print only the runs that did not pass."),
    click.option(
        "--jobs", type=click.IntRange(1, 1000), metavar="N", help="Processes at once; else one per core."
    ),
    click.option("--scheduler", metavar="ADDRESS|FILE", help="Run many on this Dask cluster."),
    click.option("--resume", is_flag=True, help="Run only what is missing in --out."),
    click.option(
        "--trust", is_flag=True, help="Let scenarios run code of their own, and read files anywhere."
    ),
    color_option,
)  # fmt: skip


def is_several(paths: tuple[str, ...]) -> bool:
    """Return whether these are more than one scenario."""
    from sim.scenario import find

    return len(find(paths)) > 1


def say_skipped(skipped: list[str]) -> None:
    """Say on stderr which scenarios a protocol could not run, and why the first of them."""
    if skipped:
        more = f", and {len(skipped) - 1} more" if len(skipped) > 1 else ""
        warn(f"skipped {skipped[0]}{more}")


def need_paths(request: Request) -> None:
    """Refuse a command line without scenarios."""
    if not request.paths:
        raise click.UsageError("Missing argument 'SCENARIO...'", click.get_current_context())
