"""`leadersim play`: serve a scenario to the browser, where it can be edited and rerun."""

from __future__ import annotations

import secrets
import webbrowser
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

import click

from leadersim._cli.options import Request
from leadersim._cli.output.console import Exit, color_option, read_names, read_seed, say, trust_option
from sim.errors import UserError

if TYPE_CHECKING:
    from leadersim._play.server import PlayServer

PORT = 8377
"""The default port. It is fixed so that copied links keep working."""


@click.command()
@click.argument("scenario", required=False)
@click.option("--seed", type=read_seed, metavar="N", help="Start with this seed.")
@click.option("--set", "overrides", metavar="K=V", multiple=True, help="Override a value of the scenario.")
@click.option(
    "--protocol", "protocols", metavar="NAME", callback=read_names,
    help="Use another protocol. mine:SPEC loads SPEC from mine.py.",
)  # fmt: skip
@trust_option("Follow symbolic links, and allow the scenario to import code and read any file.")
@click.option(
    "--port", type=click.IntRange(0, 65535), help=f"Port to listen on. Default: {PORT}, if it is free."
)
@click.option("--no-browser", is_flag=True, help="Print the URL without opening a browser.")
@color_option
def play(
    scenario: str | None,
    seed: int | None,
    overrides: tuple[str, ...],
    protocols: tuple[str, ...],
    trust: bool,
    port: int | None,
    no_browser: bool,
) -> Exit:
    """Watch a run in the browser. Move or add faults, or try other protocols.

    \b
    leadersim play                    take the course on leader election
    leadersim play free-play          break a cluster of five nodes
    leadersim play leader-crash       start with an example or a file
    leadersim play 'http://...'       open a link that was copied from the page

    The page is served locally, and no data leaves this machine.
    """
    from leadersim._play.playground import FREE_PLAY, Playground, open_source
    from leadersim._play.server import PlayServer
    from leadersim._play.source import find_source
    from leadersim._run.loading import find_only_scenario

    if len(protocols) > 1:
        raise click.UsageError("--protocol takes one name here; the page has tabs for the others")
    has_options = seed is not None or bool(overrides or protocols)
    if scenario is None:
        scenario = FREE_PLAY if has_options else "#"  # a link without an example opens the course
    _, is_link, fragment = scenario.partition("#")
    if is_link and has_options:
        raise click.UsageError("a link describes a whole run, so it takes no --seed, --set or --protocol")
    request = Request.of(trust, paths=(scenario,), protocols=protocols, overrides=overrides)
    if is_link:
        read = partial(Playground, open_source(find_source(fragment)).source, trust)
    else:
        file = find_only_scenario(scenario)
        read = partial(Playground.read, file, overrides, request.protocol, request.trusted, seed)
    own = read().own  # report scenario errors in the terminal
    say(f"{own.name}: {' '.join((own.title or own.description).split())}")
    with _listening(partial(PlayServer, read, secrets.token_urlsafe(16)), port) as server:
        address = f"{server.address}#{'&'.join(filter(None, (fragment, f'token={server.token}')))}"
        say(address, "Press Ctrl-C to stop.")
        if not no_browser:
            webbrowser.open(address)
        with suppress(KeyboardInterrupt):
            server.serve_forever()
    return Exit.PASS


def _listening(serve: Callable[[int], PlayServer], port: int | None) -> PlayServer:
    """Start a server on `port`. If that is None, use `PORT`, or any free port if `PORT` is taken."""
    try:
        return serve(PORT if port is None else port)
    except OSError as error:
        if port is not None:
            raise UserError(f"--port {port}: {error.strerror}") from None
        return serve(0)
