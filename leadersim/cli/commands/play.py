"""`play`: a scenario in the browser, to be changed by hand."""

from __future__ import annotations

import secrets
import webbrowser
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from leadersim.cli.options import Request
from leadersim.cli.output.console import Exit, color_option, read_names, read_seed, say
from sim.errors import UserError

if TYPE_CHECKING:
    from leadersim.play.server import Server

PORT = 8377
"""Always the same if it is free, so that a copied link works the next day."""


@click.command()
@click.argument("scenario", required=False, default="#")  # a link that names no example
@click.option("--seed", type=read_seed, metavar="N", help="Begin with this seed.")
@click.option("--set", "overrides", metavar="K=V", multiple=True, help="Change a value of the scenario.")
@click.option(
    "--protocol", "protocols", metavar="NAME", callback=read_names,
    help="Use another protocol; mine:SPEC is in mine.py.",
)  # fmt: skip
@click.option("--trust", is_flag=True, help="Let the scenario run code of its own, and read files anywhere.")
@click.option(
    "--port", type=click.IntRange(0, 65535), help=f"Serve there; by default on {PORT} if it is free."
)
@click.option("--no-browser", is_flag=True, help="Only print the address.")
@color_option
def play(
    scenario: str,
    seed: int | None,
    overrides: tuple[str, ...],
    protocols: tuple[str, ...],
    trust: bool,
    port: int | None,
    no_browser: bool,
) -> Exit:
    """Watch a run in the browser and change it: move its faults, add some, try other protocols.

    \b
    leadersim play                    five nodes and a store, to begin with
    leadersim play leader-crash       any example or file; its faults can be moved
    leadersim play 'http://...'       what somebody else has found: a copied link

    Nothing leaves this machine.
    """
    from leadersim.play.playground import Playground, example
    from leadersim.play.server import Server

    file, found = example(scenario) if "#" in scenario else (_file(scenario), "")
    changes = overrides if seed is None else (*overrides, f"seed={seed}")
    flags: dict[str, Any] = {"paths": (scenario,), "protocols": protocols, "overrides": changes, "vary": ()}
    trusted = Request.of(None, None, trust, **flags).trusted
    playground = Playground(file, changes, next(iter(protocols), None), trusted)
    say(f"{playground.own.name}: {playground.own.description}")  # its mistakes are told here, not on the page
    with _listening(partial(Server, playground, secrets.token_urlsafe(16)), port) as server:
        address = f"{server.address}#{'&'.join(filter(None, (found, f'token={server.token}')))}"
        say(f"{address}\nCtrl-C ends it.")
        if not no_browser:
            webbrowser.open(address)
        with suppress(KeyboardInterrupt):
            server.serve_forever()
    return Exit.PASS


def _file(scenario: str) -> Path:
    from sim.scenario import find

    files = find([scenario])
    if len(files) > 1:
        raise UserError(f"{scenario}: expected one scenario, found {len(files)}")
    return files[0]


def _listening(serve: Callable[[int], Server], port: int | None) -> Server:
    """Return a server on that port; if none is asked for, on `PORT`, or any other if that is taken."""
    try:
        return serve(PORT if port is None else port)
    except OSError as error:
        if port is not None:
            raise UserError(f"--port {port}: {error.strerror}") from None
        return serve(0)
