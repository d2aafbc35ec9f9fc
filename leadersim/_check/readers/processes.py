"""The programs that documents start, with their flags and variables, whatever starts them.

That is a pod, a Compose service, a systemd unit, a script, an environment file, or the extra arguments in the
configuration of an installer. Only variables that the files define are expanded. A file that another refers
to is never opened: it counts only if it is among the documents.
"""

from __future__ import annotations

import io
import os
import re
import shlex
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple

from leadersim._check.election import Location
from leadersim._check.readers.documents import (
    UNKNOWN,
    AmbiguousFile,
    Budget,
    ConfigDocument,
    ConfigNode,
    Trail,
    Unreadable,
    cut_here_documents,
    doubt_values,
    printable,
    replicas,
)
from leadersim._check.readers.shell import ASSIGNMENT, Shell
from leadersim._check.readers.workloads import KubernetesWorkload, Objects
from sim.untrusted.files import entries, is_folder

ASSIGNED, KEYED = "{name}={value}", "{name}: {value}"
QUOTED, LISTED = '{name}: "{value}"', '{{name: {name}, value: "{value}"}}'

_SHELL_VARIABLE = re.compile(r"\$\{(\w+)(?::?[-=?][^{}]*)?\}|\$(\w+)")
_POD_VARIABLE = re.compile(r"(?<!\$)\$\((\w+)\)")
_WHOLE_VARIABLE = re.compile(rf"\$\{{.*\}}|\{{[{{%].*|\$\(?[\w@*]+\)?|{UNKNOWN}\w*")
_MANY_FLAGS = re.compile(r"(?i)OPTS|ARGS|OPTIONS|FLAGS|PARAMS|EXTRA|[@*]")
_SWITCH = re.compile(r"-+((enable|disable)-.*|.*(elect|election|pre-vote|-auth|auto-tls)|debug|server|ui)")
_UNIT_VARIABLE = re.compile(r"(?<!\$)\$\{(\w+)\}")
_WRAPPER = re.compile(r"exec|env|nohup|setsid|\$|--|dumb-init|tini|.*go-runner|hyperkube")
_WRAPPER_WITH_OPTIONS = re.compile(
    r"-.*|sudo|gosu|su-exec|runuser|chroot|nice|ionice|taskset|timeout|python3?"
)
_SHELL = re.compile(r"(ba|a|da)?sh")
_SERVERS = {
    "etcd": "etcd",
    "zookeeper": r"zkServer\.sh|zookeeper-server-start(\.sh)?",
    "consul": "consul",
    "nomad": "nomad",
    "vault": "vault|bao",
    "patroni": "patroni",
    "sentinel": "(redis|valkey)-(server|sentinel)",
}
"""The executables of each system."""
_PROGRAM = re.compile("|".join([*_SERVERS.values(), _SHELL.pattern, "kube-[a-z-]+|docker|podman"]))
_IN_VARIABLE = 'may be set by a variable or "$@" among the arguments; write the flags out in its place'
_IN_UNIT = "may be set in another file of the unit; pass the output of `systemctl cat`"
_NOT_INTERPRETED = {"EnvironmentFile": r"^export\s|\s#|\$", "--env-file": r"""^export\s|\s#|[$"']"""}
"""What Compose and a shell interpret in an environment file, but systemd and `docker run` do not."""
_OPTIONS = re.compile(r"(\w+?)_(?:EXTRA_)?(?:OPTS|ARGS|OPTIONS|FLAGS)")
_COMPONENTS = {
    "etcd": ("etcd", "etcd-arg"),
    "kube-controller-manager": (
        "controllerManager", "kube-controller", "kube-controller-manager-arg", "kube-controller-arg"
    ),
    "kube-scheduler": ("scheduler", "kube-scheduler-arg"),
}  # fmt: skip
"""The keys under which kubeadm, Talos, RKE and k3s configure the control plane."""


class ConfigEntry(NamedTuple):
    """A setting as it is written. `is_bare`: a flag without `=`, which is true if it is a switch."""

    name: str
    node: ConfigNode
    template: str = ASSIGNED
    is_bare: bool = False

    @property
    def location(self) -> Location:
        """The line of the setting. In a scalar of several lines, it is the last that has its name."""
        lines = [n for n, line in enumerate(self.node.source) if self.name in line.partition("#")[0]]
        return self.node.location.below(max(lines, default=0))


@dataclass(slots=True)
class ConfiguredProcess:
    """One program as it is started.

    Attributes:
        name: What distinguishes it in its file.
        document: Where it is.
        location: Where it begins.
        executable: The name of the program, without its folder. It is empty if the image decides.
        image: The container image, with its tag.
        flags: Its flags, in their order.
        variables: Its environment.
        replicas: How many of it run, if the file says.
        mounts: The names of the ConfigMaps and files that it mounts.
        installer: `kubeadm`, `k3s`, `rke` or `talos`, if that starts it. It is `environment` if only
            an environment file is known.
        is_in_script: Whether it is one command of a script, which may be a mere helper.
        flag_style: The prefix and template of a flag in this file.
        variable_template: The template of a variable in this file.
        more_flags: If it may have flags that cannot be seen, where they are, and the fix.
        more_variables: If it may have variables that cannot be seen, where they are, and the fix.
        doubt: Why the files that it reads may have been changed, with the fix.
        environment_files: The documents from which it has variables.
        arguments: All words after the executable.
        outputs: The files to which a script redirects its output.
        sources: For each file that is mounted under another name, its own name.
        is_preparation: Whether it ends before the program starts, like an init container.
        runs_unread_script: Whether a container starts a script other than the usual entry point.
        has_contributed: Whether it bears on an election of which it is no member.
        is_optional: Whether it is not known how many of a Compose service run, if any.
        subcommand: The first argument that is neither a flag nor the value of one.
        workload: The Kubernetes object that runs it, if any.
        volumes: For a Compose service, the absolute paths that it mounts or is built from.
    """

    name: str
    document: ConfigDocument
    location: Location
    executable: str = ""
    image: str = ""
    flags: list[ConfigEntry] = field(default_factory=list)
    variables: dict[str, ConfigNode] = field(default_factory=dict)
    replicas: int | None = None
    mounts: tuple[str, ...] = ()
    installer: str = ""
    is_in_script: bool = False
    flag_style: tuple[str, str] = ("--", ASSIGNED)
    variable_template: str = ASSIGNED
    more_flags: str = ""
    more_variables: str = ""
    doubt: str = ""
    environment_files: tuple[ConfigDocument, ...] = ()
    arguments: list[str] = field(default_factory=list)
    outputs: list[str] = field(default_factory=list)
    sources: dict[str, str] = field(default_factory=dict)
    is_preparation: bool = False
    runs_unread_script: bool = False
    has_contributed: bool = False
    is_optional: bool = False
    subcommand: str = ""
    workload: KubernetesWorkload | None = None
    volumes: tuple[str, ...] = ()

    @property
    def version(self) -> tuple[int, int] | None:
        """The major and minor version in the tag of the image."""
        return version_of(self.image)

    @property
    def system(self) -> str:
        """The system whose server the executable is, if any."""
        return next(
            (name for name, pattern in _SERVERS.items() if re.fullmatch(pattern, self.executable)), ""
        )

    @property
    def may_be_server(self) -> bool:
        """Whether its flags are its own, and it may stay to take part in an election."""
        return not self.is_preparation and self.executable not in ("echo", "printf", ":")

    def runs(self, program: str) -> bool:
        """Return whether it is this program, and not another one from the same image."""
        if self.executable and not (self.runs_unread_script or self.executable.endswith(".sh")):
            return bool(re.fullmatch(program, self.executable))
        return bool(re.fullmatch(program, re.split("[:@]", basename(self.image))[0]))

    def flag(self, *names: str) -> ConfigEntry | None:
        """Return the last of the flags with these names, which is the one that counts."""
        return next((flag for flag in reversed(self.flags) if flag.name.lstrip("-") in names), None)

    def variable(self, name: str) -> ConfigEntry | None:
        """Return a variable, unless it is empty."""
        return ConfigEntry(name, node, self.variable_template) if (node := self.variables.get(name)) else None

    def files(self, documents: list[ConfigDocument], path: str = "") -> list[ConfigDocument]:
        """Return the documents at the path of a file. For a folder or no path, return all that it mounts."""
        name = self.sources.get(basename(path), basename(path))
        if self.volumes:
            mounted = list(filter(self.hosts, documents))
        else:
            mounted = [
                found for found in documents if _get_volume_name(found) in self.mounts or self.hosts(found)
            ]
        if named := [found for found in mounted if found.name == name]:
            return self.document.nearest(named)
        if mounted and Path(name).suffix in ("", ".d"):
            return self.document.nearest(mounted)
        if {name, self.sources.get(Path(path).parent.name)}.intersection(map(basename, self.volumes)):
            return []  # a file of this name in another folder is not the one that is mounted
        found = self.document.find_file(path, [document for document in documents if not document.owner])
        return [found] if found and path else []

    def has_file(self, documents: list[ConfigDocument], path: str) -> bool:
        """Return whether a file was passed. In a ConfigMap, one without any setting is not a document."""
        name = self.sources.get(basename(path), basename(path))
        try:
            return bool(self.files(documents, path) or (self.workload and self.workload.file(name)))
        except AmbiguousFile:  # it was passed once for each host
            return True

    def hosts(self, source: ConfigDocument | ConfiguredProcess) -> bool:
        """Return whether a draft's source is this process, or a document that its container has."""
        if isinstance(source, ConfiguredProcess):
            return source is self
        if any(node.location == self.location for _, node in source.outer):  # the value of a variable
            return True
        if self.workload and source.owner in self.workload.config_maps:
            found = self.workload.objects.get("ConfigMap", source.owner, self.workload.owner)
            return any(node is found for _, node in source.outer)
        path = os.path.abspath(source.location.file)
        return not source.outer and (path in self.volumes or os.path.dirname(path) in self.volumes)


def _get_volume_name(document: ConfigDocument) -> str:
    """Return the name under which a document is mounted."""
    if document.root["kind"].text == "ConfigMap":
        return document.root["metadata"]["name"].text
    return document.owner or document.name


def count_running(processes: list[ConfiguredProcess]) -> int | None:
    """Return how many pods or Compose services run these processes, if the files say."""
    pods = {
        process.workload: process.replicas
        for process in processes
        if process.workload and not process.workload.is_job
    }
    if pods:
        return None if None in pods.values() else sum(filter(None, pods.values()))
    if any(process.is_optional for process in processes):
        return None
    services = {
        process.name: process.replicas or 1 for process in processes if process.image or process.volumes
    }
    is_one_file = len({process.location.file for process in processes}) == 1
    count = sum(services.values())
    return count if count > 1 and is_one_file else None  # one service may be scaled, or run on many hosts


def version_of(image: str) -> tuple[int, int] | None:
    """Return the major and minor version in the tag of an image."""
    tag = re.search(r":v?(\d{1,4})\.(\d{1,4})", basename(image))
    return (int(tag[1]), int(tag[2])) if tag else None


def basename(path: str) -> str:
    """Return the last part of a path."""
    return path.rpartition("/")[2]


def in_file(path: str | ConfigEntry) -> str:
    """Return the fix for settings in a file that was not named. It never has the value of a variable."""
    if isinstance(path, ConfigEntry) and "*" in path.node.text:
        return (
            f"may be set in the files of {printable(path.name)}; write their names in place of the wildcard"
        )
    shown = printable(path if isinstance(path, str) else path.node.text)
    if isinstance(path, ConfigEntry) and (path.node.is_expanded or shown == "..."):
        shown = f"the file of {printable(path.name)}"
    return f"may be set in {shown}; pass that file too, under the same name"


def find_processes(
    documents: list[ConfigDocument], errors: dict[str, list[Unreadable]]
) -> list[ConfiguredProcess]:
    """Return the processes that the documents start. A file that is too complex adds to its `errors`."""
    objects = Objects(documents)
    found: list[ConfiguredProcess] = []
    for document in documents:
        base, file = ConfiguredProcess(document.label(), document, document.location), document.location.file
        try:
            if document.syntax == "text":
                found += _read_text(base, documents)
            else:
                found += _read_tree(base, documents, objects)
        except Unreadable as error:
            errors[file].append(error)
        except RecursionError:
            errors[file].append(
                Unreadable(Location(file), "the commands are nested too deeply; pass only the innermost")
            )
    return [process for process in found if not process.document.used]


def _read_text(base: ConfiguredProcess, documents: list[ConfigDocument]) -> list[ConfiguredProcess]:
    document = base.document
    if _is_unit(document):
        return list(_read_unit(base, documents))
    if all(line.strip()[:2] in ("--", "") for line in document.lines):  # flags alone
        return [_read_flags(base, [word for line in _join_lines(document) for word in _split(line)])]
    if commands := list(_read_script(base, document.line_nodes, documents, is_file=True)):
        return commands
    return list(_infer_programs(replace(base, variables=_parse_dotenv(document) or {})))


def _read_tree(
    base: ConfiguredProcess, documents: list[ConfigDocument], objects: Objects
) -> Iterator[ConfiguredProcess]:
    listed = base.document.root.items  # flags alone
    if any(word.text.startswith("--") for word in listed):
        yield _read_flags(replace(base), listed)
    commands = base.document.root.keys
    if all(node.text for node in commands.values()):  # a Procfile
        for name, node in (pair for pair in commands.items() if re.match(r"\S+ +-", pair[1].text)):
            here = replace(base, name=printable(name), location=node.location)
            yield from _read_script(here, [node], documents)
    done: set[ConfigNode] = set()
    for trail in base.document.trails:
        if any(node in done for _, node in trail):
            continue
        key, node = trail[-1]
        here = replace(base, location=node.location, variables={})
        if node["containers"].items:
            done.add(node)
            yield from _read_pod(here, trail, documents, objects)
        elif installer := _identify_installer(trail):
            done.add(node)
            yield from _read_control_plane(replace(here, installer=installer, replicas=replicas(trail)), node)
        elif len(trail) == 2 and key == "services":  # a service that is an alias has no trail of its own
            for name, service in _list_services(node).items():
                done.add(service)
                here = replace(base, name=printable(name), location=service.location)
                yield from _read_compose_service(here, service, documents)


# Commands ---------------------------------------------------------------------------------------


def _expand(
    node: ConfigNode,
    variables: dict[str, ConfigNode],
    budget: Budget,
    pattern: re.Pattern[str] = _SHELL_VARIABLE,
    elsewhere: str = "",
) -> ConfigNode:
    """Replace the variables in a value. `elsewhere` says where an undefined one may be set."""
    result = node.with_text(node.text)

    def value(match: re.Match[str]) -> str:
        found = variables.get(name := match[match.lastindex or 0], ConfigNode(match[0], problem=elsewhere))
        budget.spend(len(found.text))  # variables that refer to each other grow exponentially
        result.problem = found.problem or result.problem
        result.is_expanded = True
        return (
            UNKNOWN + name if found.problem or found.text == UNKNOWN else found.text
        )  # the name says if it holds flags

    result.text = pattern.sub(value, node.text)
    return result


def _split(node: ConfigNode) -> list[ConfigNode]:
    """Split a command that no shell runs, as systemd and Compose do."""
    try:
        return [node.part(word) for word in shlex.split(node.text)]
    except ValueError:  # a quote is not closed
        return [node.with_text(UNKNOWN)]


def _join_lines(document: ConfigDocument) -> Iterator[ConfigNode]:
    """Yield the lines of a unit. Unlike in a shell, a continued line goes on after a comment."""
    start, parts = 0, list[str]()
    for index, line in enumerate([*document.lines, ""]):
        if line.lstrip().startswith(("#", ";")):
            continue
        start = start if parts else index
        parts.append(line.strip().rstrip("\\"))
        if not line.endswith("\\"):
            yield ConfigNode(" ".join(parts), document.at(start), source=document.source(start, index))
            parts = []


def _read_script(
    base: ConfiguredProcess, lines: list[ConfigNode], documents: list[ConfigDocument], is_file: bool = False
) -> Iterator[ConfiguredProcess]:
    """Yield the commands of a shell script."""
    shell = Shell(base.document, documents, base.variables)
    for command in shell.run(lines):
        process = replace(
            base,
            location=command.words[0].location if is_file else base.location,
            variables=command.variables,
            more_variables=command.more_variables or base.more_variables,
            outputs=command.outputs,
            environment_files=(*base.environment_files, *shell.sourced),
            is_in_script=True,
        )
        if not command.words[0].text.startswith("-"):  # flags that were cut off from their command
            yield from _read_command(process, command.words, documents)


def _read_command(
    base: ConfiguredProcess, words: list[ConfigNode], documents: list[ConfigDocument]
) -> Iterator[ConfiguredProcess]:
    """Yield the process of a command line, or those of the script or container that it runs."""
    base.document.budget.spend(100 + len(base.variables) + sum(1 + len(word.text) // 2 for word in words))
    words = _unwrap(base, words)
    texts = [word.text for word in words]
    executable = basename(texts[0]) if texts and not re.fullmatch(r"-.*|.*\.conf", texts[0]) else ""
    option = next((n for n, text in enumerate(texts[:-1]) if re.fullmatch(r"-[a-z]*c[a-z]*", text)), None)
    if option is not None and _SHELL.fullmatch(executable or "sh"):
        lines = texts[option + 1].split("\n")
        cut_here_documents(lines)
        commands = list(_read_script(base, [words[option + 1].part(line) for line in lines], documents))
        if not commands and base.image and re.search("(?i)elect", texts[option + 1]):
            raise Unreadable(base.location, "this script is not understood; pass the command that it runs")
        yield from commands or [replace(base, executable="sh")]
    elif executable in ("docker", "podman") and "run" in texts:
        yield from _read_docker_run(base, words[texts.index("run") + 1 :], documents)
    else:
        process = _read_flags(replace(base, executable=executable), words[1:] if executable else words)
        if base.image and executable and not process.system and _is_own_script(texts[0], base.mounts):
            process.runs_unread_script = True
            process.more_flags = "may be set by the script of the container; pass the command that it runs"
        yield process


def _is_own_script(path: str, mounts: tuple[str, ...]) -> bool:
    is_mounted = "/" in path and any(part in mounts for part in Path(path).parts[-2:])
    is_script = path.endswith(".sh") and basename(path) != "docker-entrypoint.sh"
    return is_mounted or is_script or bool(_SHELL.fullmatch(basename(path)))


def _unwrap(process: ConfiguredProcess, words: list[ConfigNode]) -> list[ConfigNode]:
    """Return a command without those that only start it, such as `exec`, and apply their variables."""
    for index, word in enumerate(words):
        if index and (assignment := ASSIGNMENT.fullmatch(word.text)):
            process.variables = process.variables | {assignment[1]: word.with_text(assignment[3])}
        elif not _WRAPPER.fullmatch(basename(word.text)):
            break
    else:
        return words
    name = basename(word.text)
    has_timer = any(re.match("-.*(elect|heartbeat)", word.text) for word in words)
    may_wrap = _WRAPPER_WITH_OPTIONS.fullmatch(name) or (has_timer and not process.image and name != "echo")
    if not may_wrap or _PROGRAM.fullmatch(name) or (index == 0 and word.text.startswith("-")):
        return words[index:]
    # Options are not interpreted, and some clear the environment. In `gosu etcd etcd`, the first is a user.
    for start in range(index + 1, len(words)):
        program, *following = (basename(word.text) for word in words[start : start + 2])
        is_value = re.fullmatch(r"--[\w-]+", words[start - 1].text) or "=" in words[start].text
        if _PROGRAM.fullmatch(program) and not (is_value or any(map(_PROGRAM.fullmatch, following))):
            assigned = _parse_pairs(ConfigNode(items=[word for word in words[:start] if "=" in word.text]))
            problem = "may be changed by the command that starts the program; use a flag"
            process.variables = doubt_values(process.variables | assigned, problem)
            return words[start:]
    return words


def _read_docker_run(
    base: ConfiguredProcess, words: list[ConfigNode], documents: list[ConfigDocument]
) -> Iterator[ConfiguredProcess]:
    """Yield the process of `docker run`."""
    base, rest = replace(base, variables={}, more_variables=""), iter(words)
    explicit: dict[str, ConfigNode] = {}  # they override those of files, wherever they stand
    for word in rest:
        option, has_value, value = word.text.partition("=")
        if not option.startswith("-"):
            yield from _read_command(
                replace(base, image=word.text, variables=base.variables | explicit), list(rest), documents
            )
        elif not has_value and not re.fullmatch(r"-[ditP]+|--(rm|detach|privileged|init|tty)", option):
            word = next(rest, word)
            value = word.text
        if option in ("-e", "--env"):
            explicit |= _parse_pairs(ConfigNode(items=[word.with_text(value)]))
        elif option in ("-v", "--volume"):
            base.mounts += tuple(Path(path).name for path in value.split(":")[:2])
        elif option == "--env-file":
            _include(base, ConfigEntry(option, word.with_text(value)), documents)


def _read_flags(process: ConfiguredProcess, words: list[ConfigNode]) -> ConfiguredProcess:
    process.flags, process.arguments, is_value = [], [word.text for word in words], False
    for word, following in zip(words, [*words[1:], ConfigNode()], strict=False):
        name, equals, value = word.text.partition("=")
        if name.startswith("-") and UNKNOWN in name:
            _hide_flags(process, _IN_VARIABLE)
        elif name.startswith("-"):
            node = word.with_text(value if equals else following.text)
            if not equals and not _SWITCH.fullmatch(name):
                node.problem, node.is_expanded = following.problem, following.is_expanded
            process.flags.append(ConfigEntry(name, node, process.flag_style[1], is_bare=not equals))
            if word.problem and UNKNOWN not in word.text:  # it comes from a variable that may hold others
                _hide_flags(process, word.problem)
        elif _WHOLE_VARIABLE.fullmatch(word.text) and (not is_value or _MANY_FLAGS.search(word.text)):
            problem = re.sub("^comes from", "may be set in", word.problem)
            _hide_flags(process, problem or process.more_variables or _IN_VARIABLE)
        elif not is_value:
            process.subcommand = process.subcommand or word.text
        is_value = name.startswith("-") and name != "-" and not equals and not _SWITCH.fullmatch(name)
    if "--" in process.arguments:
        _hide_flags(process, "may not be read as a flag because of the argument `--`; remove that")
    return process


def _hide_flags(process: ConfiguredProcess, problem: str) -> None:
    """Record that flags which cannot be seen follow, and so may override those so far."""
    process.document.budget.spend(5 * len(process.flags))
    process.more_flags = problem
    process.flags = [flag._replace(node=replace(flag.node, problem=problem)) for flag in process.flags]


def _hide_variables(process: ConfiguredProcess, problem: str) -> None:
    """Record that variables which cannot be seen follow, and so may override those so far."""
    process.document.budget.spend(5 * len(process.variables))
    process.variables, process.more_variables = doubt_values(process.variables, problem), problem


# Environment files and systemd ------------------------------------------------------------------


def _parse_dotenv(document: ConfigDocument, key: str = "") -> dict[str, ConfigNode] | None:
    """Return the variables of an environment file, or None if it has anything else.

    `key` is the setting that names the file, and so tells which program reads it.
    """
    from dotenv.parser import parse_stream  # imported late: few files need it

    variables: dict[str, ConfigNode] = {}
    for binding in parse_stream(io.StringIO("\n".join(document.lines))):
        if binding.error or (binding.key and (binding.value is None or not binding.key.isidentifier())):
            return None
        if binding.key:
            written = binding.original.string
            blank = written[: len(written) - len(written.lstrip())].count("\n")
            location = document.at(binding.original.line - 1 + blank)
            text = re.sub(r"\\+\n", " ", binding.value or "")
            node = ConfigNode(
                text, location, source=written.strip().split("\n") if document.has_lines else ()
            )
            variables[binding.key] = _expand(node, variables, document.budget)
            if key in _NOT_INTERPRETED and re.search(_NOT_INTERPRETED[key], written.strip()):
                problem = f"uses syntax of the shell, which {key} lacks; write only NAME=value"
                variables[binding.key] = replace(node, text=UNKNOWN, problem=problem)
    return variables


def _infer_programs(base: ConfiguredProcess) -> Iterator[ConfiguredProcess]:
    """Yield the programs that variables such as `ETCD_DATA_DIR` or `KUBE_SCHEDULER_OPTS` are meant for."""
    options: dict[str, list[ConfigNode]] = {}
    for name, node in base.variables.items():
        if match := _OPTIONS.fullmatch(name):
            options.setdefault(match[1].lower().replace("_", "-"), []).extend(_split(node))
        elif re.match("ETCD_(CONFIG_FILE|DATA_DIR|LISTEN_|INITIAL_|HEARTBEAT_|ELECTION_|PRE_VOTE)", name):
            options.setdefault("etcd", [])
    for executable, words in options.items():
        yield _read_flags(replace(base, executable=executable, installer="environment"), words)


def _include(process: ConfiguredProcess, path: ConfigEntry, documents: list[ConfigDocument]) -> None:
    """Add the variables of an environment file, if it is among the documents."""
    document = process.document.find_file(path.node.text, documents)
    if document and (variables := _parse_dotenv(document, path.name)) is not None:
        process.variables |= variables
        process.environment_files += (document,)
        document.used = True
    else:
        _hide_variables(process, in_file(path))


def _is_unit(document: ConfigDocument) -> bool:
    has_service = any(line.strip() == "[Service]" or line.startswith("ExecStart=") for line in document.lines)
    return has_service and document.syntax == "text"


def _find_drop_ins(unit: ConfigDocument, documents: list[ConfigDocument]) -> list[ConfigDocument]:
    """Return the drop-ins of a unit in their order. One outside a folder `NAME.d` is for the nearest unit."""
    parts = [document for document in documents if _is_unit(document)]
    units = [part for part in parts if not part.name.endswith(".conf")]
    found: list[ConfigDocument] = []
    for part in (part for part in parts if part not in units):
        folder = Path(part.location.file).parent
        if folder.suffix == ".d":
            is_own = part.find_file(f"../{folder.stem}", units) is unit
        else:
            is_own = part.nearest(units) == [unit]
        if is_own:
            if any(other.name == part.name for other in found):
                raise AmbiguousFile(unit.location, folder.name if folder.suffix == ".d" else part.name)
            part.used = True
            found.append(part)
    return sorted(found, key=lambda part: part.name)


def _read_service(parts: list[ConfigDocument]) -> defaultdict[str, list[ConfigNode]]:
    """Return the values of each key in the section `[Service]`. An empty value clears those before it."""
    values: defaultdict[str, list[ConfigNode]] = defaultdict(list)
    section = "[Service]"
    for line in (line for part in parts for line in _join_lines(part)):
        key, _, value = map(str.strip, line.text.partition("="))
        if key.startswith("["):
            section = key
        elif section == "[Service]":
            value = _expand_specifiers(value, parts[0].name)
            values[key] = [*values[key], line.with_text(value.lstrip("-@+!:"))] if value else []
    return values


def _expand_specifiers(text: str, unit: str) -> str:
    """Replace the specifiers that follow from the name of a unit. Source: systemd.unit(5)."""
    if not unit.endswith(".service"):
        return text
    name = unit.removesuffix(".service")
    prefix, _, instance = name.partition("@")
    known = {"%p": prefix}
    if not name.endswith("@"):  # a template does not tell its instance
        known |= {"%n": unit, "%N": name, "%i": instance}
    return re.sub("%.", lambda match: known.get(match[0], match[0]), text)


def _read_unit(base: ConfiguredProcess, documents: list[ConfigDocument]) -> Iterator[ConfiguredProcess]:
    """Yield the commands of a unit. Source: systemd.exec(5) and systemd.service(5)."""
    unit, base.variable_template = base.document, "Environment={name}={value}"
    drop_ins = _find_drop_ins(unit, documents)
    service, folder = _read_service([unit, *drop_ins]), Path(f"{unit.location.file}.d")
    present = {path.name for path in entries(folder, "*.conf")} if is_folder(folder) else set()
    if unit.name.endswith(".conf") or present - {part.name for part in drop_ins}:
        unit.doubt = f"other values {_IN_UNIT}"
    for line in service["Environment"]:
        base.variables |= _parse_pairs(ConfigNode(items=_split(line)))
    for path in service["EnvironmentFile"]:  # they override Environment, wherever they stand
        _include(base, ConfigEntry("EnvironmentFile", path), documents)
    if service["UnsetEnvironment"] or service["PassEnvironment"]:
        _hide_variables(base, "may be changed by UnsetEnvironment or PassEnvironment; remove that")
    for line in service["ExecStartPre"] + service["ExecStart"]:
        process = replace(base, location=line.location, is_preparation=line in service["ExecStartPre"])
        yield from _read_command(process, list(_expand_unit_command(line, base)), documents)
    if not service["ExecStart"]:
        yield from _infer_programs(replace(base, more_flags=_IN_UNIT))


def _expand_unit_command(line: ConfigNode, process: ConfiguredProcess) -> Iterator[ConfigNode]:
    """Yield the words of a command. `$NAME` is split and must be a word of its own, unlike `${NAME}`."""
    for word in _split(line):
        if not re.fullmatch(r"\$\w+", word.text):
            expanded = _expand(
                word, process.variables, process.document.budget, _UNIT_VARIABLE, process.more_variables
            )
            yield expanded.with_text(expanded.text.replace("$$", "$"))
        elif word.text[1:] in process.variables or process.more_variables:
            yield from _split(_expand(word, process.variables, process.document.budget))


# Kubernetes, Compose and installers -------------------------------------------------------------


def _parse_pairs(node: ConfigNode) -> dict[str, ConfigNode]:
    """Return a mapping, a list of `name=value`, or a list of `{name, value}` as a mapping."""
    if node.keys:
        return dict(node.keys)
    pairs = {}
    for item in node.as_list:
        name, equals, value = item.text.partition("=")
        if item.keys:
            pairs[item["name"].text] = item.with_text(UNKNOWN) if item["valueFrom"] else item["value"]
        elif equals:
            pairs[name] = item.with_text(value)
        else:
            pairs[name] = item.with_text(UNKNOWN if name.isupper() else "true")
    return pairs


def _read_pod(
    base: ConfiguredProcess, trail: Trail, documents: list[ConfigDocument], objects: Objects
) -> Iterator[ConfiguredProcess]:
    spec = trail[-1][1]
    owner = next(
        (node for _, node in reversed(trail) if node["metadata"]["name"] and node["kind"]), trail[0][1]
    )
    metadata = owner["metadata"]
    if any(objects.get(by["kind"].text, by["name"].text, owner) for by in metadata["ownerReferences"].items):
        return  # a copy of its owner's template
    if owner["kind"].text == "ClusterServiceVersion":  # it lists deployments, each with a name and a spec
        owner = next((node for key, node in reversed(trail) if key == "deployments"), owner)
        metadata = owner
    base.workload = workload = KubernetesWorkload(owner, spec, objects)
    volumes = {volume["name"].text: volume["configMap"]["name"].text for volume in spec["volumes"].items}
    projections = spec.all("volumes", "configMap", "items")
    keys = {basename(projection["path"].text): projection["key"].text for projection in projections}
    sidecars = [container for container in spec["initContainers"].items if container["restartPolicy"]]
    running_containers = spec["containers"].items + sidecars
    for container in dict.fromkeys(running_containers + workload.preparing_containers):
        names = metadata["namespace"], metadata["generateName"] or metadata["name"], container["name"]
        process = replace(base, location=container.location, image=container["image"].text, variables={})
        process.name = "/".join(dict.fromkeys(printable(name.text.rstrip("-")) for name in names if name))
        process.variable_template, process.replicas = LISTED, workload.written_replicas.count
        is_whole = owner["kind"].text in ("Deployment", "StatefulSet") and process.image  # and not a patch
        if is_whole and not workload.written_replicas:
            process.replicas = 1
        mounts = (volumes.get(mount["name"].text) for mount in container["volumeMounts"].items)
        targets = {
            basename(mount["mountPath"].text.rstrip("/")): mount["subPath"].text
            for mount in container["volumeMounts"].items
        }
        process.mounts = tuple(filter(None, (*mounts, *targets)))
        process.sources = keys | {name: keys.get(path, path) for name, path in targets.items() if path}
        process.is_preparation = container not in running_containers
        _read_pod_variables(process, container, workload)
        command = container["command"].as_list or [ConfigNode("-")]
        words = [
            _expand(word, process.variables, base.document.budget, _POD_VARIABLE, process.more_variables)
            for word in command + container["args"].as_list
        ]
        if not container["command"] and words[1:] and re.search(r"/|^(etcd|kube-.*|sh|bash)$", words[1].text):
            words = words[1:]
        yield from _read_command(process, words, documents)


def _read_pod_variables(
    process: ConfiguredProcess, container: ConfigNode, workload: KubernetesWorkload
) -> None:
    def look_up(source: ConfigNode, suffix: str) -> tuple[dict[str, ConfigNode] | None, str]:
        """Return the data of the ConfigMap or Secret, and the fix if a value is not there."""
        if name := source[f"configMap{suffix}"]["name"].text:
            found = workload.objects.get("ConfigMap", name, workload.owner)
            return found["data"].keys if found else None, f"the ConfigMap {printable(name)}; pass that too"
        if name := source[f"secret{suffix}"]["name"].text:
            found = workload.objects.get("Secret", name, workload.owner)
            where = f"the Secret {printable(name)}, which is not read; write it out"
            hidden = ConfigNode(UNKNOWN, source.location, problem=f"comes from {where}")
            data = dict.fromkeys(found["data"].keys | found["stringData"].keys, hidden)
            return data if found else None, where
        return None, "a field of the pod; write it out"

    for source in container["envFrom"].items:
        data, where = look_up(source, "Ref")
        process.document.budget.spend(len(data or ()) + 1)
        process.variables |= {source["prefix"].text + key: node for key, node in (data or {}).items()}
        if data is None:
            _hide_variables(process, f"may be set in {where}")
    for variable in container["env"].items:
        node = _expand(
            variable["value"],
            process.variables,
            process.document.budget,
            _POD_VARIABLE,
            process.more_variables,
        )
        if source := variable["valueFrom"]:
            data, where = look_up(source, "KeyRef")
            reference = source["configMapKeyRef"] or source["secretKeyRef"]
            key = reference["key"].text
            if data is not None and key not in data and reference["optional"].text == "true":
                continue
            node = (data or {}).get(key, ConfigNode(UNKNOWN, source.location, problem=f"comes from {where}"))
        process.variables[variable["name"].text] = node


def _list_services(node: ConfigNode) -> dict[str, ConfigNode]:
    return {
        name: service
        for name, service in node.keys.items()
        if service["image"].text or service["build"] or service["environment"]
        if (service["deploy"]["replicas"] or service["scale"]).count != 0
    }


def _read_compose_service(
    process: ConfiguredProcess, service: ConfigNode, documents: list[ConfigDocument]
) -> Iterator[ConfiguredProcess]:
    def interpolate(node: ConfigNode) -> ConfigNode:
        """Compose takes `$NAME` from the caller's environment, and leaves `$$NAME` to the container."""
        pattern = r"\$(?:(\$)|\{(\w*+)[^{}]*\}|(\w+))"
        text = re.sub(pattern, lambda match: match[1] or UNKNOWN + (match[2] or match[3] or ""), node.text)
        problem = "depends on a variable; pass the output of `docker compose config`"
        return replace(node, text=text, problem=problem if UNKNOWN in text else "")

    def words(node: ConfigNode) -> list[ConfigNode]:
        one_line = node.with_text(node.text.replace("\\\n", ""))
        return list(map(interpolate, node.items)) or _split(interpolate(one_line))

    process.image, process.variables = service["image"].text, {}
    scale = service["deploy"]["replicas"] or service["scale"]
    process.replicas = scale.count
    process.is_optional = bool(service["profiles"] or (scale and scale.count is None))
    for volume in service["volumes"].items + service["configs"].items:
        paths = volume.text.split(":")[:2] if volume.text else [volume["source"].text, volume["target"].text]
        process.sources = process.sources | {Path(paths[-1]).name: Path(paths[0]).name}
    process.mounts = tuple(filter(None, (*process.sources, *process.sources.values())))
    process.volumes = tuple(_list_volumes(service))
    process.variable_template = KEYED if service["environment"].keys else ASSIGNED
    for file in service["env_file"].as_list:
        _include(process, ConfigEntry("env_file", file["path"] or file), documents)
    for name, node in _parse_pairs(service["environment"]).items():
        # A variable without a value is taken from the caller.
        process.variables[name] = node.with_text(UNKNOWN) if node.is_null else interpolate(node)
    yield from _read_command(process, words(service["entrypoint"]) + words(service["command"]), documents)


def _list_volumes(service: ConfigNode) -> Iterator[str]:
    """Yield the absolute paths that a Compose service mounts, reads variables from, or is built from."""
    folder = os.path.dirname(service.location.file)
    for node in (*service["volumes"].items, *service["env_file"].as_list, *service["build"].as_list):
        written = (node["source"] or node["path"] or node["context"] or node).text.partition(":")[0]
        if (path := re.sub(r"^\$\{?PWD\}?", ".", written)).strip("./"):  # a whole project says nothing
            yield os.path.abspath(os.path.join(folder, path))


def _identify_installer(trail: Trail) -> str:
    """Return the installer whose control plane this mapping configures, if any."""
    (key, node), root = trail[-1], trail[0][1]
    if node["kind"].text == "ClusterConfiguration" or key == "clusterConfiguration":
        return "kubeadm"
    if (
        len(trail) == 2
        and key == "cluster"
        and (node["etcd"] or node["controllerManager"] or node["scheduler"]["extraArgs"])
    ):
        return "talos"
    if key == "services" and not node.keys.keys().isdisjoint(("kube-api", "kube-controller", "kubelet")):
        return "rke"
    if key == "services" and node["etcd"] and (root["nodes"] or node["etcd"]["extra_args"]):
        return "rke"
    is_k3s = any(
        re.fullmatch(r"(etcd|kube-(?!proxy)[a-z-]+)-arg\+?|cluster-init|tls-san", name) for name in node.keys
    )
    return "k3s" if is_k3s else ""


def _read_control_plane(base: ConfiguredProcess, node: ConfigNode) -> Iterator[ConfiguredProcess]:
    has_lists = "v1beta4" in node["apiVersion"].text or any(
        block["extraArgs"].items for block in node.keys.values()
    )
    base.flag_style = ("", LISTED if has_lists else QUOTED)
    if base.installer == "k3s":
        base.flag_style = ("", ASSIGNED)
    for executable, names in _COMPONENTS.items():
        block = next(filter(None, (node[name + plus] for name in names for plus in ("", "+"))), ConfigNode())
        process = replace(base, name=executable, executable=executable, location=(block or node).location)
        block = block["local"] or block
        process.image = f":{block['imageTag'].text}" if block["imageTag"] else block["image"].text
        process.variables = _parse_pairs(block["extraEnvs"] or block["extra_env"])
        process.variable_template = LISTED if block["extraEnvs"] else ASSIGNED
        # Unless it is told otherwise, k3s uses SQLite instead of etcd.
        if base.installer != "k3s" and not (block["external"] or block["external_urls"]):
            yield _read_arguments(process, block["extraArgs"] or block["extra_args"])
        elif base.installer == "k3s" and (block or executable != "etcd" or node["cluster-init"]):
            yield _read_arguments(process, block)


def _read_arguments(process: ConfiguredProcess, arguments: ConfigNode) -> ConfiguredProcess:
    first = (arguments.as_list or [arguments])[0]
    if first.text.startswith("-"):
        return _read_flags(process, arguments.items or _split(arguments))
    if arguments.keys:
        process.flag_style = ("", QUOTED)
    elif arguments:
        process.flag_style = ("", LISTED if first.keys else ASSIGNED)
    process.flags = [
        ConfigEntry(name, node, process.flag_style[1]) for name, node in _parse_pairs(arguments).items()
    ]
    if any(re.search(rf"{UNKNOWN}|[${{]", flag.name) for flag in process.flags):
        process.more_flags = _IN_VARIABLE
    return process
