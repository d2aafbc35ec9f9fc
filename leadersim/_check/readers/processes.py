"""The programs that documents start, with their flags and variables, whatever starts them.

That is a pod, a Compose service, a systemd unit, a script, an environment file, or the extra arguments in the
configuration of an installer. Only variables that the files define are expanded. A file that another refers
to is never opened: it counts only if it is among the documents. Of a shell script, only plain commands and
assignments are read; any value that depends on more is unknown.
"""

from __future__ import annotations

import io
import os
import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import dropwhile
from typing import NamedTuple

from leadersim._check.election import Location
from leadersim._check.readers.documents import (
    UNKNOWN,
    Budget,
    ConfigDocument,
    ConfigNode,
    Trail,
    Unreadable,
    printable,
    replicas,
)
from leadersim._check.readers.workloads import KubernetesWorkload, Objects

ASSIGNED, KEYED = "{name}={value}", "{name}: {value}"
QUOTED, LISTED = '{name}: "{value}"', '{{name: {name}, value: "{value}"}}'

_SHELL_VARIABLE = re.compile(r"\$\{(\w+)(?::?[-=?][^{}]*)?\}|\$(\w+)")
_POD_VARIABLE = re.compile(r"\$\((\w+)\)")
_WHOLE_VARIABLE = re.compile(rf"\$\{{.*\}}|\$\(?[\w@*]+\)?|{UNKNOWN}\w*")
_MANY_FLAGS = re.compile(r"(?i)OPTS|ARGS|OPTIONS|FLAGS|PARAMS|EXTRA|[@*]")
_SWITCH = re.compile(r"-+((enable|disable)-.*|.*(elect|election|pre-vote|-auth|auto-tls)|debug|server|ui)")
_ASSIGNMENT = re.compile(r"([A-Za-z_]\w*)(\+?)=(.*)", re.DOTALL)
_STATEMENT = re.compile(r"""(?:"[^"]*"|'[^']*'|\$\([^()]*\)|`[^`]*`|(?<!\S)#.*|\\.|[^;])+|;;""")
_WRAPPER = re.compile(
    r"exec|env|ENV|export|local|readonly|sudo|nohup|then|else|do|\$|--|dumb-init|tini|.*go-runner|hyperkube"
)
_NOT_PLAIN = re.compile(r"\s*((if|case|for|while|until|function)\s|\w+ *\(\)|[({])|.*(&&|\|\|) *[({]")
_SETS_VARIABLES = (".", "source", "eval", "read", "unset", "declare", "let", "for")
_IN_SCRIPT = "depends on the logic of a script; write the value out"
_IN_TEMPLATE = "may be set by a template; render it first"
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
            an environment file is known, and `chart` if only the values of a chart are.
        is_in_script: Whether it is one command of a script, which may be a mere helper.
        flag_style: The prefix and template of a flag in this file.
        variable_template: The template of a variable in this file.
        more_flags: If it may have flags that cannot be seen, where they are, and the fix.
        more_variables: If it may have variables that cannot be seen, where they are, and the fix.
        notes: What makes the values that can be seen uncertain.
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
    notes: tuple[str, ...] = ()
    subcommand: str = ""
    workload: KubernetesWorkload | None = None
    volumes: tuple[str, ...] = ()

    @property
    def version(self) -> tuple[int, int] | None:
        """The major and minor version in the tag of the image."""
        return version_of(self.image)

    def runs(self, program: str) -> bool:
        """Return whether it is this program, and not another one from the same image."""
        if self.executable and not self.executable.endswith(".sh"):
            return bool(re.fullmatch(program, self.executable))
        return bool(re.fullmatch(program, re.split("[:@]", basename(self.image))[0]))

    def flag(self, *names: str) -> ConfigEntry | None:
        """Return the last of the flags with these names, which is the one that counts."""
        return next((flag for flag in reversed(self.flags) if flag.name.lstrip("-") in names), None)

    def variable(self, name: str) -> ConfigEntry | None:
        """Return a variable, unless it is empty."""
        return ConfigEntry(name, node, self.variable_template) if (node := self.variables.get(name)) else None

    def files(self, documents: list[ConfigDocument], path: str = "") -> list[ConfigDocument]:
        """Return the documents that it mounts, or else those with the name of this path."""
        if exact := [found for found in documents if self.volumes and self.hosts(found)]:
            return [found for found in exact if found.name == basename(path)] or exact
        mounted = [found for found in documents if _volume(found) in self.mounts]
        named = [found for found in documents if path and found.name == basename(path) and not found.owner]
        return self.document.nearest(mounted or named)

    def hosts(self, source: ConfigDocument | ConfiguredProcess) -> bool:
        """Return whether a draft's source is this process, or a document that its container has."""
        if isinstance(source, ConfiguredProcess):
            return source is self
        if any(node.location == self.location for _, node in source.outer):  # the value of a variable
            return True
        if self.workload and source.owner in self.workload.config_maps:
            found = self.workload.objects.get("ConfigMap", source.owner, self.workload.owner)
            return bool(source.overlay) or any(node is found for _, node in source.outer)
        path = os.path.abspath(source.location.file)
        return not source.outer and (path in self.volumes or os.path.dirname(path) in self.volumes)


def _volume(document: ConfigDocument) -> str:
    """Return the name under which a document is mounted."""
    if document.root["kind"].text == "ConfigMap":
        return document.root["metadata"]["name"].text
    return document.owner or document.name


def running(processes: list[ConfiguredProcess]) -> int | None:
    """Return how many pods or Compose services run these processes, if the files say."""
    pods = {each.workload: each.replicas for each in processes if each.workload and not each.workload.is_job}
    if pods:
        return None if None in pods.values() else sum(filter(None, pods.values()))
    services = {each.name: each.replicas or 1 for each in processes if each.image or each.volumes}
    is_one_file = len({each.location.file for each in processes}) == 1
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
    shown = printable(path if isinstance(path, str) else path.node.text)
    if isinstance(path, ConfigEntry) and (path.node.is_expanded or shown == "..."):
        shown = f"the file of {printable(path.name)}"
    return f"may be set in {shown}; pass that file too, under the same name"


def processes(
    documents: list[ConfigDocument], errors: dict[str, list[Unreadable]]
) -> list[ConfiguredProcess]:
    """Return the processes that the documents start. A file that is too complex adds to its `errors`."""
    objects = Objects(documents)
    found: list[ConfiguredProcess] = []
    for document in documents:
        base, file = ConfiguredProcess(document.label(), document, document.location), document.location.file
        try:
            if document.syntax == "text":
                found += _of_text(base, documents)
            else:
                found += _of_tree(base, documents, objects)
        except Unreadable as error:
            errors[file].append(error)
        except RecursionError:
            errors[file].append(
                Unreadable(Location(file), "the commands are nested too deeply; pass only the innermost")
            )
    return [process for process in found if not process.document.used]


def _of_text(base: ConfiguredProcess, documents: list[ConfigDocument]) -> Iterator[ConfiguredProcess]:
    if base.document.is_template and not (base.document.is_named or base.document.outer):
        base.more_flags = _IN_TEMPLATE
    if any(line.strip() == "[Service]" or line.startswith("ExecStart=") for line in base.document.lines):
        return _unit(base, documents)
    if all(line.strip()[:2] in ("--", "") for line in base.document.lines):  # flags alone
        words = [word for line in _logical_lines(base.document) for word in _words(line)]
        return iter([_with_flags(base, words)])
    if (variables := _dotenv(base.document)) is not None:
        return _environment(replace(base, variables=variables))
    if base.document.outer and base.document.outer[0][1].items:  # a string in a list of Ansible tasks
        return iter(())
    return _script(base, _logical_lines(base.document), documents, is_file=True)


def _of_tree(
    base: ConfiguredProcess, documents: list[ConfigDocument], objects: Objects
) -> Iterator[ConfiguredProcess]:
    # A list of flags alone, or the JSON patch with which Kustomize adds them.
    listed = [word for item in base.document.root.items for word in (item["value"] or item).each]
    if any(word.text.startswith("--") for word in listed):
        yield _with_flags(replace(base), listed)
    commands = base.document.root.keys
    if all(node.text for node in commands.values()):  # a Procfile
        for name, node in (each for each in commands.items() if re.match(r"\S+ +-", each[1].text)):
            here = replace(base, name=printable(name), location=node.location)
            yield from _script(here, iter([node]), documents)
    done: set[ConfigNode] = set()
    for trail in base.document.trails:
        if any(node in done for _, node in trail):
            continue
        key, node = trail[-1]
        here = replace(base, location=node.location, variables={})
        if node["containers"].items:
            done.add(node)
            yield from _pod(here, trail, documents, objects)
        elif installer := _installer(trail):
            done.add(node)
            yield from _control_plane(replace(here, installer=installer, replicas=replicas(trail)), node)
        elif len(trail) == 2 and key == "services":  # a service that is an alias has no trail of its own
            for name, service in _services(node).items():
                done.add(service)
                here = replace(base, name=printable(name), location=service.location)
                yield from _service(here, service, documents)
        else:
            yield from _helm_values(here, trail)


# Commands ---------------------------------------------------------------------------------------


def _expanded(
    node: ConfigNode,
    variables: dict[str, ConfigNode],
    budget: Budget,
    pattern: re.Pattern[str] = _SHELL_VARIABLE,
) -> ConfigNode:
    result = node.saying(node.text)

    def value(match: re.Match[str]) -> str:
        found = variables.get(name := match[match.lastindex or 0], ConfigNode(match[0]))
        budget.spend(len(found.text))  # variables that refer to each other grow exponentially
        result.problem = found.problem or result.problem
        result.is_expanded = True
        return UNKNOWN + name if found.text == UNKNOWN else found.text  # the name says if it holds flags

    result.text = pattern.sub(value, node.text)
    return result


def _words(node: ConfigNode) -> list[ConfigNode]:
    """Split a command into words and the operators between commands. Prose with a lone quote has none."""
    # The shell starts a comment only at the start of a word, and shlex anywhere.
    text = re.sub(r"""("[^"]*"|'[^']*')|(?<!\S)#.*""", lambda match: match[1] or "", node.text)
    text = re.sub(r"\$\(\([^()]*\)\)|\$\([^()]*\)|`[^`]*`", UNKNOWN, text)
    lexer = shlex.shlex(text, posix=True, punctuation_chars=";&|")
    lexer.whitespace_split, lexer.commenters = True, ""
    try:
        return [node.saying(word) for word in lexer]
    except ValueError:
        return []


def _logical_lines(source: ConfigDocument | ConfigNode) -> Iterator[ConfigNode]:
    """Yield the lines of a script or unit, without comment lines, and with continued lines joined."""
    lines = source.lines if isinstance(source, ConfigDocument) else source.text.split("\n")
    start, parts = 0, []
    for index, line in enumerate([*lines, ""]):
        if not line.lstrip().startswith(("#", ";")):
            parts.append(line.strip().rstrip("\\"))
        if parts and not line.rstrip().endswith("\\") and not line.lstrip().startswith(("#", ";")):
            if isinstance(source, ConfigDocument):
                yield ConfigNode(" ".join(parts), source.at(start), source=source.source(start, index))
            else:
                yield source.saying(" ".join(parts))
            parts = []
        start = start if parts else index + 1


def _script(
    base: ConfiguredProcess,
    lines: Iterator[ConfigNode],
    documents: list[ConfigDocument],
    is_file: bool = False,
) -> Iterator[ConfiguredProcess]:
    """Yield the commands of a shell script. Every assignment is taken to be exported."""
    base, has_etcd = replace(base, variables=dict(base.variables), is_in_script=True), False
    for command in _commands(lines, base.variables, base.document.budget):
        if command[0].text in _SETS_VARIABLES:
            _forget(base, command)
            continue
        here = replace(base, location=command[0].location if is_file else base.location)
        for process in _command(replace(here, variables=dict(base.variables)), command, documents):
            has_etcd |= process.runs("etcd")
            has_flags = process.flags or process.more_flags != base.more_flags
            is_prose = is_file and len(command) > 1 and not (has_flags or process.image)
            if not is_prose:
                yield process
    if is_file and not has_etcd:
        yield from _environment(base)


def _commands(
    lines: Iterator[ConfigNode], variables: dict[str, ConfigNode], budget: Budget
) -> Iterator[list[ConfigNode]]:
    """Yield the words of each command. Assigned values are known only up to the first compound command."""
    is_plain = True
    for statement in (line.saying(text) for line in lines for text in _STATEMENT.findall(line.text)):
        is_plain = is_plain and not _NOT_PLAIN.match(statement.text)
        command, is_certain = list[ConfigNode](), is_plain
        for word in [*_words(_expanded(statement, variables, budget)), ConfigNode(";")]:
            if word.text and not word.text.strip(";&|"):
                if command and not command[0].text.startswith("-"):  # which continues an array
                    yield command
                command, is_certain = [], False
            elif (assignment := _ASSIGNMENT.fullmatch(word.text)) and not command:
                name, plus, value = assignment.groups()
                is_known = is_certain and not plus and not value.startswith("(")
                variables[name] = word.saying(value) if is_known else _unknown(word)
            elif not is_plain and word.text.endswith((")", "{")):  # a pattern of `case`, or a function
                command = []
            elif command or not _WRAPPER.fullmatch(basename(word.text)):
                command.append(word)


def _unknown(node: ConfigNode) -> ConfigNode:
    return replace(node, text=UNKNOWN, problem=_IN_SCRIPT)


def _forget(process: ConfiguredProcess, command: list[ConfigNode]) -> None:
    """Make the variables unknown that a command such as `source` or `read` may set."""
    names = [word.text.partition("=")[0] for word in command[1:]]
    if command[0].text in (".", "source", "eval"):
        names = list(process.variables)
        process.more_variables = "may be set by a script; write the value out"
    process.variables.update(dict.fromkeys(names, _unknown(command[0])))


def _command(
    base: ConfiguredProcess, words: list[ConfigNode], documents: list[ConfigDocument]
) -> Iterator[ConfiguredProcess]:
    """Yield the process of a command line, or those of the script or container that it runs."""
    base.document.budget.spend(100 + len(base.variables) + sum(1 + len(word.text) // 2 for word in words))
    words = list(dropwhile(lambda word: _WRAPPER.fullmatch(basename(word.text)), words))
    texts = [word.text for word in words]
    executable = basename(texts[0]) if texts and not texts[0].startswith("-") else ""
    option = next((n for n, text in enumerate(texts[:-1]) if re.fullmatch(r"-[a-z]*c[a-z]*", text)), None)
    if option is not None and re.fullmatch(r"(ba|a|da)?sh|", executable):
        base.document.budget.spend(2 * len(words[option + 1].text))
        yield from _script(base, _logical_lines(words[option + 1]), documents)
    elif executable in ("docker", "podman") and "run" in texts:
        yield from _container(base, words[texts.index("run") + 1 :], documents)
    else:
        yield _with_flags(replace(base, executable=executable), words[1:] if executable else words)


def _container(
    base: ConfiguredProcess, words: list[ConfigNode], documents: list[ConfigDocument]
) -> Iterator[ConfiguredProcess]:
    """Yield the process of `docker run`."""
    base, rest = replace(base, variables={}, more_variables="", notes=()), iter(words)
    for word in rest:
        option, has_value, value = word.text.partition("=")
        if not option.startswith("-"):
            yield from _command(replace(base, image=word.text), list(rest), documents)
        elif not has_value and not re.fullmatch(r"-[ditP]+|--(rm|detach|privileged|init|tty)", option):
            value = next(rest, word).text
        if option in ("-e", "--env"):
            base.variables |= _pairs(ConfigNode(items=[word.saying(value)]))
        elif option == "--env-file":
            _include(base, ConfigEntry(option, word.saying(value)), documents)


def _with_flags(process: ConfiguredProcess, words: list[ConfigNode]) -> ConfiguredProcess:
    process.flags, is_value = [], False
    for word, following in zip(words, [*words[1:], ConfigNode()], strict=False):
        name, equals, value = word.text.partition("=")
        if name.startswith(f"--{UNKNOWN}"):
            process.more_flags = _IN_TEMPLATE
        elif name.startswith("-"):
            node = word.saying(value if equals else following.text)
            if not equals:
                node.problem, node.is_expanded = following.problem, following.is_expanded
            process.flags.append(ConfigEntry(name, node, process.flag_style[1], is_bare=not equals))
        elif _WHOLE_VARIABLE.fullmatch(word.text) and (not is_value or _MANY_FLAGS.search(word.text)):
            fix = process.more_variables or "may be set by a variable; write the flags out"
            process.more_flags = re.sub("^comes from", "may be set in", word.problem) or fix
        elif not is_value:
            process.subcommand = process.subcommand or word.text
        is_value = name.startswith("-") and name != "-" and not equals and not _SWITCH.fullmatch(name)
    return process


# Environment files and systemd ------------------------------------------------------------------


def _dotenv(document: ConfigDocument) -> dict[str, ConfigNode] | None:
    """Return the variables of an environment file, or None if it has anything else."""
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
            variables[binding.key] = _expanded(node, variables, document.budget)
    return variables


def _environment(base: ConfiguredProcess) -> Iterator[ConfiguredProcess]:
    """Yield the programs that variables such as `ETCD_DATA_DIR` or `KUBE_SCHEDULER_OPTS` are meant for."""
    options: dict[str, list[ConfigNode]] = {}
    for name, node in base.variables.items():
        if match := _OPTIONS.fullmatch(name):
            options.setdefault(match[1].lower().replace("_", "-"), []).extend(_words(node))
        elif re.match("ETCD_(DATA_DIR|LISTEN_|INITIAL_|HEARTBEAT_|ELECTION_|PRE_VOTE)", name):
            options.setdefault("etcd", [])
    for executable, words in options.items():
        yield _with_flags(replace(base, executable=executable, installer="environment"), words)


def _include(process: ConfiguredProcess, path: ConfigEntry, documents: list[ConfigDocument]) -> None:
    """Add the variables of an environment file, if it is among the documents."""
    for document in process.document.nearest([d for d in documents if d.name == basename(path.node.text)]):
        if (variables := _dotenv(document)) is not None:
            process.variables |= variables
            document.used = True
            return
    process.more_variables = process.more_variables or in_file(path)
    if process.variables:
        process.notes += (f"other values for the variables {in_file(path)}",)


def _unit(base: ConfiguredProcess, documents: list[ConfigDocument]) -> Iterator[ConfiguredProcess]:
    base.variable_template, command, paths = "Environment={name}={value}", ConfigNode(), []
    for line in _logical_lines(base.document):
        key, _, value = (part.strip() for part in line.text.partition("="))
        if key == "Environment":
            base.variables |= _pairs(ConfigNode(items=_words(line.saying(value))))
        elif key == "EnvironmentFile" and value:
            paths.append(ConfigEntry(key, ConfigNode(value.lstrip("-"))))
        elif key == "ExecStart":
            command = line.saying(value.lstrip("-@+!:"))
    for path in paths:  # they override Environment, wherever they stand
        _include(base, path, documents)
    if command:
        base.location = command.location
        yield from _command(base, _words(_expanded(command, base.variables, base.document.budget)), documents)
    else:  # a drop-in
        yield from _environment(
            replace(base, more_flags="may be set in the unit; pass the output of `systemctl cat`")
        )


# Kubernetes, Compose and installers -------------------------------------------------------------


def _pairs(node: ConfigNode) -> dict[str, ConfigNode]:
    """Return a mapping, a list of `name=value`, or a list of `{name, value}` as a mapping."""
    if node.keys:
        return dict(node.keys)
    pairs = {}
    for item in node.each:
        name, equals, value = item.text.partition("=")
        if item.keys:
            pairs[item["name"].text] = item.saying(UNKNOWN) if item["valueFrom"] else item["value"]
        elif equals:
            pairs[name] = item.saying(value)
        else:
            pairs[name] = item.saying(UNKNOWN if name.isupper() else "true")
    return pairs


def _pod(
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
    for container in spec["containers"].items:
        names = metadata["namespace"], metadata["generateName"] or metadata["name"], container["name"]
        process = replace(base, location=container.location, image=container["image"].text, variables={})
        process.name = "/".join(dict.fromkeys(printable(name.text.rstrip("-")) for name in names if name))
        process.variable_template, process.replicas = LISTED, workload.written_replicas.count
        is_whole = owner["kind"].text in ("Deployment", "StatefulSet") and process.image  # and not a patch
        if is_whole and not workload.written_replicas:
            process.replicas = 1
        mounts = (volumes.get(mount["name"].text) for mount in container["volumeMounts"].items)
        process.mounts = tuple(filter(None, mounts))
        _pod_variables(process, container, workload)
        command = container["command"].each or [ConfigNode("-")]
        words = [
            _expanded(word, process.variables, base.document.budget, _POD_VARIABLE)
            for word in command + container["args"].each
        ]
        if not container["command"] and words[1:] and re.search(r"/|^(etcd|kube-.*|sh|bash)$", words[1].text):
            words = words[1:]
        yield from _command(process, words, documents)


def _pod_variables(process: ConfiguredProcess, container: ConfigNode, workload: KubernetesWorkload) -> None:
    def referenced(source: ConfigNode, suffix: str) -> tuple[dict[str, ConfigNode] | None, str]:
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
        data, where = referenced(source, "Ref")
        process.document.budget.spend(len(data or ()) + 1)
        process.variables |= {source["prefix"].text + key: node for key, node in (data or {}).items()}
        if data is None:
            process.more_variables = f"may be set in {where}"
    for variable in container["env"].items:
        node = _expanded(variable["value"], process.variables, process.document.budget, _POD_VARIABLE)
        if source := variable["valueFrom"]:
            data, where = referenced(source, "KeyRef")
            reference = source["configMapKeyRef"] or source["secretKeyRef"]
            key = reference["key"].text
            if data is not None and key not in data and reference["optional"].text == "true":
                continue
            node = (data or {}).get(key, ConfigNode(UNKNOWN, source.location, problem=f"comes from {where}"))
        process.variables[variable["name"].text] = node


def _services(node: ConfigNode) -> dict[str, ConfigNode]:
    return {
        name: each
        for name, each in node.keys.items()
        if each["image"].text or each["build"] or each["environment"]
    }


def _service(
    process: ConfiguredProcess, service: ConfigNode, documents: list[ConfigDocument]
) -> Iterator[ConfiguredProcess]:
    def interpolated(node: ConfigNode) -> ConfigNode:
        """Compose takes `$NAME` from the caller's environment, and leaves `$$NAME` to the container."""
        pattern = r"\$(?:(\$)|\{(\w*+)[^{}]*\}|(\w+))"
        text = re.sub(pattern, lambda match: match[1] or UNKNOWN + (match[2] or match[3] or ""), node.text)
        problem = "depends on a variable; pass the output of `docker compose config`"
        return replace(node, text=text, problem=problem if "$" in node.text else "")

    def words(node: ConfigNode) -> list[ConfigNode]:
        one_line = node.saying(node.text.replace("\\\n", ""))
        return list(map(interpolated, node.items)) or _words(interpolated(one_line))

    process.image, process.variables = service["image"].text, {}
    process.replicas = service["deploy"]["replicas"].count
    volumes = (volume.text or volume["target"].text for volume in service["volumes"].items)
    process.mounts = tuple(
        basename(path) for volume in volumes for path in volume.split(":")[:2] if basename(path)
    )
    process.volumes = tuple(volumes_of(service))
    process.variable_template = KEYED if service["environment"].keys else ASSIGNED
    for file in service["env_file"].each:
        _include(process, ConfigEntry("env_file", file["path"] or file), documents)
    if service["extends"]:
        process.more_flags = "may be set in the extended service; pass the output of `docker compose config`"
    for name, node in _pairs(service["environment"]).items():
        line = process.document.lines[node.location.line - process.document.location.line :][:1]
        is_null = not node and not re.search("''|\"\"", "".join(line))  # it is taken from the caller
        process.variables[name] = node.saying(UNKNOWN) if is_null else interpolated(node)
    yield from _command(process, words(service["entrypoint"]) + words(service["command"]), documents)


def volumes_of(service: ConfigNode) -> Iterator[str]:
    """Yield the absolute paths that a Compose service mounts, reads variables from, or is built from."""
    folder = os.path.dirname(service.location.file)
    for node in (*service["volumes"].items, *service["env_file"].each, *service["build"].each):
        written = (node["source"] or node["path"] or node["context"] or node).text.partition(":")[0]
        if (path := re.sub(r"^\$\{?PWD\}?", ".", written)).strip("./"):  # a whole project says nothing
            yield os.path.abspath(os.path.join(folder, path))


def _installer(trail: Trail) -> str:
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


def _control_plane(base: ConfiguredProcess, node: ConfigNode) -> Iterator[ConfiguredProcess]:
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
        process.variables = _pairs(block["extraEnvs"] or block["extra_env"])
        process.variable_template = LISTED if block["extraEnvs"] else ASSIGNED
        # Unless it is told otherwise, k3s uses SQLite instead of etcd.
        if base.installer != "k3s" and not (block["external"] or block["external_urls"]):
            yield _with_arguments(process, block["extraArgs"] or block["extra_args"])
        elif base.installer == "k3s" and (block or executable != "etcd" or node["cluster-init"]):
            yield _with_arguments(process, block)


def _helm_values(process: ConfiguredProcess, trail: Trail) -> Iterator[ConfiguredProcess]:
    """Yield the program whose flags or variables are in this mapping."""
    node = trail[-1][1]
    arguments = node["extraArgs"] or node["args"]
    variables = node["extraEnvVars"] or node["extraEnv"] or node["env"]
    if (arguments or variables) and node["enabled"].text != "false":
        process.name, process.installer = process.document.label(trail), "chart"
        process.replicas, process.image = replicas(trail), image_of(node)
        process.variables, process.variable_template = _pairs(variables), QUOTED if variables.keys else LISTED
        yield _with_arguments(process, arguments)


def image_of(values: ConfigNode) -> str:
    """Return the image in Helm values, which is one string or has parts."""
    image = values["image"]
    return image.text or (
        f"{(image['repository'] or image['name']).text}:{image['tag'].text}" if image else ""
    )


def _with_arguments(process: ConfiguredProcess, arguments: ConfigNode) -> ConfiguredProcess:
    first = (arguments.each or [arguments])[0]
    if first.text.startswith("-"):
        return _with_flags(process, arguments.items or _words(arguments))
    if arguments.keys:
        process.flag_style = ("", QUOTED)
    elif arguments:
        process.flag_style = ("", LISTED if first.keys else ASSIGNED)
    process.flags = [
        ConfigEntry(name, node, process.flag_style[1]) for name, node in _pairs(arguments).items()
    ]
    if any(re.search(rf"{UNKNOWN}|[${{]", flag.name) for flag in process.flags):
        process.more_flags = _IN_TEMPLATE
    return process
