"""Loading of scenarios: overrides, validation, errors with their positions, and lookup by name."""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import Field, fields
from functools import cache
from pathlib import Path as FilePath
from types import ModuleType
from typing import Any, TypeVar

from pydantic import TypeAdapter

from protocols import registry as protocols
from protocols.api import ProtocolSpec, find_main_timer, timer_fields
from protocols.registry import BUILT_IN, SERVER_ELECTIONS
from sim.errors import Problem, ScenarioError, UserError, reject_input
from sim.interface import Argument, one_call
from sim.scenario.common_settings import FULL_PATHS, derives_timers, expand_path, translate_nodes
from sim.scenario.components import find_protocol, list_keys
from sim.scenario.default_warm_up import choose_default_warm_up
from sim.scenario.examples import EXAMPLES
from sim.scenario.expectations import key_by_metric
from sim.scenario.hardware import Clocks, Disk
from sim.scenario.misplaced_regions import show_form_of_regions
from sim.scenario.model import DEFAULT_NAME, NAME_MAX, Scenario
from sim.shell import BLANK
from sim.syntax import yaml_document as documents
from sim.syntax.base import Context, Model, keys_of, nearest, validate_arguments, validate_document
from sim.syntax.links import Network
from sim.syntax.mistakes import BadKey, Mistake, WrongKey, collect_errors, list_mistakes, raise_all
from sim.syntax.python_values import FloatOverride, remember_if_passed
from sim.syntax.quantities import describe, split_range, to_integer
from sim.syntax.trust import Trust
from sim.syntax.vocabulary import find_meant, find_synonyms
from sim.syntax.yaml_document import Document, Path, SourcePosition, parse_value
from sim.trace.expectation import MetricInfo
from sim.untrusted.file_kinds import FileKind, detect_file_kind, mismatch
from sim.untrusted.files import entries, expand_home, keep_tilde, read_file, resolve, walk
from sim.workloads import registry as workloads

S = TypeVar("S", bound=Scenario)
M = TypeVar("M", bound=Model)


def read_document(path: str | FilePath, trust: Trust, kind: FileKind = FileKind.SCENARIO) -> Document:
    """Read and parse a scenario or a step file, or raise ScenarioError."""
    name = str(path)
    if not name.isprintable():  # the name appears in every error message
        raise reject_input(ascii(name), "cannot be read: its name is not printable")
    try:
        file = trust.file(FilePath(path).name, is_argument=True)
        data = read_file(file, documents.SIZE_MAX)
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else str(error)
        raise reject_input(name, f"cannot be read: {reason}") from None
    if wrong := mismatch(file, kind):
        raise reject_input(name, wrong)
    return documents.parse(documents.decode(data, name), name)


def build(
    cls: type[S],
    document: Document,
    trust: Trust,
    overrides: Sequence[str],
    protocol: str | None,
    metrics: Mapping[str, MetricInfo],
    allows_conflicts: bool = False,
) -> S:
    """Validate a document as `cls`, or raise ScenarioError. `leadersim.load` describes the arguments.

    `metrics` are the metrics that `expect:` and `preconditions:` may name.
    """
    if "steps" in document.values and "duration" not in document.values:
        raise reject_input(document.name, "is a list of steps, not a scenario; use leadersim.replay")
    if "name" not in document.values:
        document.values = {"name": _derive_name(document.name), **document.values}
    _expand_shorthand(document)

    # Apply the command line: first another protocol, and then the overrides.
    own_protocol = _get_protocol_name(document)
    own_timers = _list_timers(document)
    dropped: Sequence[str] = ()  # the settings that the user should know were left out
    if protocol is not None:
        dropped = _switch_protocol(document, protocol, trust)
    changed = [parse_path(argument) for argument in overrides]
    if ("protocol",) in changed:  # the user has replaced all parameters, and expects none to be kept
        dropped = ()
    if ("protocol", "timeout") in changed:  # which takes the place of the dropped timers
        dropped = [key for key in dropped if key not in own_timers]
    is_cluster_changed = protocol is not None or any(path[0] in ("protocol", "workload") for path in changed)
    context = Context(
        document, trust, metrics, is_cluster_changed=is_cluster_changed, allows_conflicts=allows_conflicts
    )
    trust.files.clear()  # the scenario's own file is not a data file
    _apply_overrides(context, overrides)
    if _get_protocol_name(document) != own_protocol and ("expect",) not in changed:
        _drop_expect_of_example(context, own_protocol, changed)

    written = document.values  # before any correction
    try:
        scenario = _validate(cls, context)
    except ScenarioError as error:
        raise ScenarioError(show_form_of_regions(error.problems, written)) from None
    if "warm_up" not in scenario.model_fields_set:
        scenario = scenario.model_copy(update={"warm_up": choose_default_warm_up(scenario, document)})

    # An override may have set a dropped key again.
    scenario._dropped = tuple(key for key in dropped if key not in scenario._as_written()["protocol"])
    scenario._notices = tuple(context.notices)
    # A private attribute would take part in comparisons.
    vars(scenario)["_passed"] = remember_if_passed(context.protocol)
    scenario._source = document.name
    scenario._needs_trust = trust.used
    scenario._data_files = tuple(trust.files.items())
    scenario._data_contents = trust.contents
    scenario._folder = (trust.folder or FilePath()).absolute()
    return scenario


def validate(cls: type[M], context: Context, overrides: Sequence[str]) -> M:
    """Apply overrides to the document of a context and validate it as `cls`, or raise ScenarioError."""
    _apply_overrides(context, overrides)
    return _validate(cls, context)


def _apply_overrides(context: Context, overrides: Sequence[str]) -> None:
    document = context.document
    _expand_shorthand(document)
    _rename_nodes(context, replaces=False)
    for argument in overrides:
        try:
            _override(document, argument)
            _expand_shorthand(document)
            _rename_nodes(context, replaces=parse_path(argument) == ("protocol", "nodes"))
            if parse_path(argument) == ("protocol", "timeout"):
                _drop_timers(context)
        except ScenarioError as error:
            document.problems += error.problems


def _validate(cls: type[M], context: Context) -> M:
    def validate_values(values: Mapping[str, object], context: Context) -> M:
        _expand_shorthand(context.document)  # a correction may have renamed a block
        raise_all(_find_misplaced_keys(context.document, keys_of(cls)))
        return cls.model_validate(values, context=context)

    return validate_document(context, validate_values)


def check_block(key: str, document: Document, metrics: Mapping[str, MetricInfo]) -> None:
    """Validate a document as the value of one top-level key, or raise ScenarioError."""
    validate_arguments(document, metrics, _build_validator(key).validate_python)


@cache
def _build_validator(key: str) -> TypeAdapter[object]:
    return TypeAdapter(keys_of(Scenario)[key].rebuild_annotation())


def _derive_name(source: str) -> str:
    """Return a valid scenario name for a file: `Leader_Crash.yaml` gives `leader-crash`."""
    stem = "" if source.startswith("<") else FilePath(source).stem
    return re.sub("[^a-z0-9]+", "-", stem.lower()).lstrip("-")[:NAME_MAX].rstrip("-") or DEFAULT_NAME


def _expand_shorthand(document: Document) -> None:
    """Expand `protocol: raft`, `workload: NAME` and a list in `expect:` to mappings, as overrides need."""
    for block in ("protocol", "workload"):
        if isinstance(name := document.values.get(block), str):
            document.values[block] = {"name": name}
    if "expect" in document.values:
        document.values["expect"] = key_by_metric(document.values["expect"])


def _find_misplaced_keys(document: Document, known: Collection[str]) -> Iterator[Mistake]:
    """Yield a mistake for each top-level key that belongs in a block, or on the command line."""
    # `nodes` is a top-level block too, but a number there is meant as the size of the cluster.
    blocks = set(known) - {"nodes"}
    values = document.values
    if values.keys() <= set(known) and type(values.get("nodes")) is not int:
        return  # a valid scenario need not wait for the search of the installed packages
    with_anchors = {path[0] for path, anchor in document.anchors.items() if path and anchor}
    protocol = _find_installed(values.get("protocol"), protocols)
    not_modelled = dict(protocol.not_modelled) if protocol else {}
    nested_keys = _list_nested_keys(protocol, _find_installed(values.get("workload"), workloads))
    for key, value in values.items():
        is_node_count = key == "nodes" and type(value) is int
        if (key in known and not is_node_count) or blocks.intersection(find_synonyms(key)):
            continue
        if key in ("seeds", "runs", "trials", "iterations", "repeat", "test_count"):
            count = value if type(value) is int else 20
            yield WrongKey(f"a scenario describes one run; remove this key, and pass --seeds {count}").at(key)
        elif key == "protocols":
            yield WrongKey(
                "a scenario has one `protocol`; remove this key, and pass several as in "
                "`leadersim compare FILE --protocol raft,lease`"
            ).at(key)
        elif reason := not_modelled.get(key):
            yield BadKey(f"unknown key '{key}'; {reason}").at(key)
        elif nested := _find_nested_key(key, nested_keys):
            text = f"this key does not belong at the top level; did you mean '{nested}'?"
            yield WrongKey(text, *nested.split(".")).at(key)
        elif key in with_anchors and not find_meant(key, known):
            yield BadKey(f"unknown key '{key}'; put each anchor where its value is first used").at(key)


def _find_installed(block: object, registry: ModuleType) -> Any:
    """Return the spec that a block names, or None unless it is installed. No user's module is imported."""
    name = block.get("name") if isinstance(block, Mapping) else None
    return registry.get(name) if name in registry.names() else None


def _list_nested_keys(protocol: Any, workload: Any) -> dict[str, Collection[str]]:
    """Return the keys of the blocks in which a misplaced top-level key may belong."""
    blocks: dict[str, Collection[str]] = {}
    for block, spec in (("protocol", protocol), ("workload", workload)):
        if spec is not None:
            blocks[block] = list_keys(spec)
    for block, model in (("network", Network), ("clocks", Clocks), ("disk", Disk)):
        blocks[block] = keys_of(model)
    return blocks


def _find_nested_key(key: str, blocks: Mapping[str, Collection[str]]) -> str:
    """Return the path that a misplaced top-level key probably means, such as `network.loss`; "" if none."""
    names = (key, *find_synonyms(key), find_meant(key, FULL_PATHS))
    paths = (f"{block}.{name}" for name in names for block in blocks if name in blocks[block])
    return next(paths, "")


# Overrides --------------------------------------------------------------------------------------


def _get_protocol_name(document: Document) -> object:
    block = document.values.get("protocol")
    return block.get("name") if isinstance(block, Mapping) else block


def _drop_expect_of_example(context: Context, own_protocol: object, changed: Collection[Path]) -> None:
    """Remove what a shipped example expects of its own protocol, but no entry that the user has stated.

    A user's service must neither inherit the harm that an example allows, nor be held to its timings.
    """
    document = context.document
    path = FilePath(document.name)
    expect = document.values.get("expect")
    if not isinstance(expect, Mapping) or not _is_example(path):
        return
    # In Python, the document may be that of a loaded example, which the user has changed since.
    example = read_document(path, Trust(path.parent, False))
    shipped = example.values.get("expect")
    if isinstance(shipped, Mapping) and _get_protocol_name(example) == own_protocol:
        document.values["expect"] = {
            key: value
            for key, value in expect.items()
            if shipped.get(key) != value or ("expect", key) in changed
        }
        context.notices.append(
            f"this example's `expect:` applies only to {own_protocol}, so it is not checked"
        )


def _is_example(path: FilePath) -> bool:
    """Return whether a file is a built-in example. In a checkout, users put their own files beside them."""
    shipped = folder().resolve()
    path = path.resolve()
    return path.is_relative_to(shipped) and path.relative_to(shipped).as_posix() in EXAMPLES


def _switch_protocol(document: Document, name: str, trust: Trust) -> tuple[str, ...]:
    """Replace the protocol by `name`. Drop the parameters that it does not have, and return their names."""
    argument = Argument.PROTOCOL.given(name)
    try:
        spec = find_protocol(name, trust)
    except ValueError as error:
        raise ScenarioError([*document.problems, Problem(argument, 1, 1, "", str(error))]) from None
    written = _copy_protocol_block(document)
    known = _find_keys_to_keep(document, written, name, spec)
    kept = {key: value for key, value in written.items() if key in known}
    document.values["protocol"] = {**kept, "name": name}
    document.places[("protocol", "name")] = SourcePosition(1, 1, 1, 1, argument)
    document.places.setdefault(("protocol",), SourcePosition(1, 1, 1, 1, argument))
    document.refused -= {("protocol",), ("protocol", "name")}
    return tuple(key for key in written if key not in known)


def _find_keys_to_keep(
    document: Document, written: Mapping[str, object], name: str, spec: ProtocolSpec
) -> set[str]:
    """Return the keys that would mean the same to the protocol `name` as to the one that it replaces."""
    keys = set(list_keys(spec))
    if translate_nodes(spec, 1):
        keys.add("nodes")
    if written.get("preset") not in [preset.name for preset in spec.presets]:
        keys.discard("preset")  # it is a preset of the protocol that is replaced
    replaced = written.get("name")
    if name not in BUILT_IN or name == replaced:
        return keys
    for field in fields(spec.parameters):
        if not _fits(field, written.get(field.name)):
            keys.discard(field.name)
    # Raft's heartbeat_interval times the contenders, but that of `etcd` times its servers.
    if SERVER_ELECTIONS.get(name) != replaced:
        new_timers = {timer.name for timer in timer_fields(spec.parameters)}
        keys -= set(_list_timers(document)) - new_timers
    return keys


def _list_timers(document: Document) -> list[str]:
    """Return the names of the timers of the document's protocol, if it is a built-in one."""
    name = str(_copy_protocol_block(document).get("name"))
    if name not in BUILT_IN:  # a protocol that is about to be replaced must not be imported
        return []
    return [timer.name for timer in timer_fields(protocols.get(name).parameters)]


def _fits(field: Field[object], value: object) -> bool:
    """Return whether the value of another protocol's setting can be used for this one of the same name."""
    if field.metadata["internal"]:  # etcd has no switch for CheckQuorum, although its model has
        return False
    # Raft's election_timeout is a range, and etcd's is a single duration.
    is_range: bool = field.metadata["unit"] == "duration_range"
    return (split_range(value) is not None) == is_range


def _override(document: Document, argument: str) -> None:
    """Apply one `path=value` of `--set`. The path consists of keys and list indices, as in `faults.0.at`.

    The value is parsed as YAML, with the same restrictions as a file. Missing mappings along the path are
    created; validation later decides whether their keys are valid.

    Raises:
        ScenarioError: The argument has no `=`, the value is not YAML, or the path cannot exist.
    """
    dotted, equals, written = argument.partition("=")
    shown = Argument.OVERRIDES.given(argument)
    column = 1 + len(f"{dotted}=")
    path = parse_path(argument)
    if not equals or "" in path:
        raise reject_input(shown, "expected path=value, such as seed=7")
    value = Document(shown, {}, {path: SourcePosition(1, 1, 1, 1)})
    # A condition such as `>= 1` is not YAML.
    is_condition = re.match(r"\s*([<>]|[!=]=)", written)
    parsed = written.strip() if is_condition else parse_value(written, value, path)
    if value.problems:
        raise ScenarioError(value.problems)
    if isinstance(argument, FloatOverride):
        parsed = argument.value
    try:
        document.values = _replace_at(document.values, path, parsed)
    except ValueError as error:
        (mistake,) = list_mistakes(error)
        raise ScenarioError([value.report(mistake.path, str(mistake))]) from None
    # Errors in the new value must point at the argument, and no longer at the file.
    document.refused = {at for at in document.refused if at[: len(path)] != path}
    document.places = {at: place for at, place in document.places.items() if at[: len(path)] != path}
    for length in range(1, len(path)):
        document.places.setdefault(path[:length], SourcePosition(1, 1, 1, column, shown))
    for at, place in value.places.items():
        document.places[at] = SourcePosition(1, 1, 1, column + place.value_column - 1, shown)


def _copy_protocol_block(document: Document) -> dict[str, Any]:
    """Return the keys of `protocol:`, or none if it is missing or is not a mapping."""
    block = document.values.get("protocol")
    return dict(block) if isinstance(block, Mapping) else {}


def _find_spec(context: Context) -> ProtocolSpec | None:
    """Return the protocol that the document names so far. If there is none, validation will say why."""
    name = _copy_protocol_block(context.document).get("name")
    if isinstance(name, str):
        with suppress(ValueError):
            return find_protocol(name, context.trust)
    return None


def _rename_nodes(context: Context, replaces: bool) -> None:
    """Put the protocol's own setting in the place of `nodes`. If both are there, do so only if `replaces`."""
    document = context.document
    spec = _find_spec(context)
    block = _copy_protocol_block(document)
    nodes = to_integer(block.pop("nodes", None))
    if spec is None or type(nodes) is not int:
        return
    for name, count in translate_nodes(spec, nodes).items():
        if name != "nodes" and (replaces or name not in block):
            document.values["protocol"] = block | {name: count}
            document.places["protocol", name] = document.place(("protocol", "nodes"))


def _drop_timers(context: Context) -> None:
    """Remove the file's timers, which an override of `timeout` replaces. Those of other overrides stay."""
    document = context.document
    spec = _find_spec(context)
    if spec is None or not derives_timers(spec):
        return
    block = _copy_protocol_block(document)
    for timer in timer_fields(spec.parameters):
        place = document.places.get(("protocol", timer.name))
        if place is None or not place.source:
            block.pop(timer.name, None)
        elif timer is find_main_timer(spec.parameters):
            text = "`timeout` sets this timer too; leave one of them out"
            document.problems.append(Problem(place.source, 1, 1, f"protocol.{timer.name}", text))
    document.values["protocol"] = block


def parse_path(argument: str) -> Path:
    """Return the keys and list indices that an override such as `faults.0.at=2s` or `nodes=5` changes."""
    dotted, _, written = (part.strip() for part in argument.partition("="))
    if dotted == "nodes" and written.startswith("{"):  # the top-level block of the same name
        return ("nodes",)
    dotted = expand_path(dotted)
    first, _, rest = dotted.partition(".")
    if first == "expect" and rest:  # the keys of `expect` are metric names, which contain dots
        return first, rest
    return tuple(int(step) if re.fullmatch("[0-9]{1,9}", step) else step for step in dotted.split("."))


def _replace_at(container: Any, path: Path, value: object) -> Any:
    """Return a copy of `container` that has `value` at `path`."""
    if not path:
        return value
    step = path[0]
    parts = container or {}
    if isinstance(container, tuple):
        parts = dict(enumerate(container))
        if step not in parts and (step != len(parts) or len(path) > 1):  # the next index appends an item
            indices = f"0 to {len(parts) - 1}" if parts else "none: it is empty"
            raise ValueError(f"found the index {step}, expected one of the list's ({indices})")
    elif not isinstance(parts, Mapping):
        raise ValueError(
            f"found {describe(container)} there, which is not a mapping or list; set the whole value"
        )
    else:
        step = str(step)
        if step == "for" and "restart_after" in parts:  # on a crash, the two are the same key
            step = "restart_after"
        elif step == "restart_after" and "for" in parts:
            step = "for"
    with collect_errors() as at, at(step):
        parts = {**parts, step: _replace_at(parts.get(step), path[1:], value)}
    return tuple(parts.values()) if isinstance(container, tuple) else parts


# Finding scenarios ------------------------------------------------------------------------------


def folder() -> FilePath:
    """Return the folder of the shipped scenarios. It is next to this package, also in a wheel."""
    return FilePath(__file__).resolve().parents[2] / "scenarios"


def library() -> list[FilePath]:
    """Return the shipped scenario files, sorted by their path."""
    return _list_yaml_files(folder())


def names() -> dict[str, FilePath]:
    """Return the shipped scenario files by their names, such as `basics/leader-crash`."""
    root = folder()
    return {path.relative_to(root).with_suffix("").as_posix(): path for path in library()}


@one_call()
def find(paths: str | FilePath | Sequence[str | FilePath]) -> list[FilePath]:
    """Resolve files, directories and names of built-in scenarios to scenario files.

    Args:
        paths: One path or a list of paths. Each is a file, a directory (searched recursively for `.yaml` and
            `.yml` files), or a built-in scenario or folder: `basics/leader-crash`, `leader-crash` or
            `basics`. Text that begins with `./` or ends with `/` is always treated as a path.

    Returns:
        The files in the order of `paths`, without duplicates. The files within a directory are sorted.

    Raises:
        ScenarioError: A path does not exist, is ambiguous, or is a directory without scenarios.

    Example:
        >>> import leadersim
        >>> [path.name for path in leadersim.find("leader-crash")]
        ['leader-crash.yaml']
    """
    files: dict[FilePath, None] = {}
    problems: list[Problem] = []
    for path in [paths] if isinstance(paths, str | FilePath) else paths:
        try:
            for file in _find(expand_home(path).replace(os.sep, "/")):
                files[FilePath(keep_tilde(file))] = None
        except (OSError, ValueError, UserError) as error:
            problems.append(Problem(str(path), 1, 1, "", getattr(error, "strerror", None) or str(error)))
    if problems:
        raise ScenarioError(problems)
    return list(files)


def _find(written: str) -> list[FilePath]:
    path = FilePath(written)
    if path.is_dir():
        resolve(path)  # a link to elsewhere is refused once, and not for each file there
        files = _drop_configs(_list_yaml_files(path))
        if not files:
            raise ValueError(mismatch(path, FileKind.SCENARIO) or "is a directory without scenarios (*.yaml)")
        return files
    if os.path.lexists(path):
        return [path]
    if written.startswith("./") or written.endswith("/"):  # or an example would stand in for a lost folder
        raise ValueError("does not exist")
    if path == FilePath(BLANK):
        return [folder() / BLANK]
    return _find_built_in(path)


def _find_built_in(path: FilePath) -> list[FilePath]:
    """Return the built-in scenario whose name ends like `path`, or else all those in that folder."""
    built_in = names()
    wanted = path.as_posix()
    matches = [name for name in built_in if f"/{name}".endswith(f"/{wanted}")]
    if len(matches) > 1:
        raise ValueError(f"is ambiguous; choose from {', '.join(matches)}")
    if matches:
        return [built_in[matches[0]]]
    in_folder = [file for name, file in built_in.items() if name.startswith(f"{wanted}/")]
    if not in_folder:
        raise ValueError(f"is neither a file nor a built-in example{_suggest_scenario(path, built_in)}")
    return in_folder


def _suggest_scenario(path: FilePath, built_in: Collection[str]) -> str:
    siblings = [file.as_posix() for file in entries(path.parent, "*.y*ml")]
    short_names = [name.rpartition("/")[2] for name in built_in]
    is_example_name = not path.suffix
    if is_example_name and (missing_model := protocols.no_model(path.name)):
        return f"; {missing_model}"
    hint = nearest(path.as_posix(), [*siblings, *built_in, *short_names])
    return hint or "; `leadersim show scenarios` lists them"


def _drop_configs(files: list[FilePath]) -> list[FilePath]:
    """Leave out the files that another one names as its `config`, such as a patroni.yml.

    A file that looks like a scenario stays, or any other file could hide it.
    """
    configs = set()
    for file in files:
        match _peek(file, "config"):
            case {"protocol": {"config": str(name)}}:
                configs.add(os.path.normpath(file.parent / name))
    return [file for file in files if os.path.normpath(file) not in configs or _is_test(file)]


def _is_test(file: FilePath) -> bool:
    return "protocol" in _peek(file) or detect_file_kind(file) in (FileKind.SCENARIO, FileKind.STEPS)


def _peek(file: FilePath, word: str = "") -> Mapping[str, object]:
    """Return the values of a file, or none if it is invalid. It is parsed only if it contains the word."""
    with suppress(OSError, ScenarioError):
        text = documents.decode(read_file(file, documents.SIZE_MAX), file.name)
        if word in text:
            return documents.parse(text, file.name).values
    return {}


def _list_yaml_files(root: FilePath) -> list[FilePath]:
    """Return the YAML files below `root`, sorted, without hidden files and folders."""

    def is_wanted(path: FilePath, is_folder: bool) -> bool:
        return not path.name.startswith(".") and (is_folder or path.suffix.lower() in (".yaml", ".yml"))

    return sorted(walk(root, is_wanted))
