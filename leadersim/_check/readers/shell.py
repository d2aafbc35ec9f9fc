"""The commands that a shell script runs, as far as that is certain without running it.

Quotes, comments, continued lines, redirections, `$NAME`, assignments, `export` and `source` mean what they do
in bash. Nothing else is evaluated: any other expansion gives `UNKNOWN`, and so does a variable that is
assigned under a condition, or anywhere after the first compound command. The commands of all branches are
returned.

Source: POSIX.1-2017, "Shell Command Language". The tests compare it with bash.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import takewhile
from typing import NamedTuple

from leadersim._check.readers.documents import UNKNOWN, ConfigDocument, ConfigNode, doubt_values

ASSIGNMENT = re.compile(r"([A-Za-z_]\w*)(\+|\[.*?\]\+?)?=(.*)", re.DOTALL)

_IN_PARENTHESES = r"""\((?:\\.|'[^']*'|"[^"]*"|[^()'"\\]|{})*+\)"""
_NESTED = _IN_PARENTHESES.format(_IN_PARENTHESES.format(_IN_PARENTHESES.format("(?!)")))
_EXPANSION = rf"\${_NESTED}|\$\{{(?:[^{{}}]|\{{[^{{}}]*\}})*+\}}|\$(?:[A-Za-z_]\w*|[-0-9@*#?$!])|`[^`]*`"
_IN_DOUBLE_QUOTES = re.compile(rf'\\[$`"\\\n]|{_EXPANSION}|\$(?![({{])|[^"`$]', re.DOTALL)
_PART_OF_WORD = re.compile(
    rf"""\\.|\$'(?:\\.|[^'\\])*+'|'[^']*'|\$?"(?:{_IN_DOUBLE_QUOTES.pattern})*+"|{_EXPANSION}"""
    rf"""|(?<==){_NESTED}|\$(?![({{])|[^ \t\n;&|()<>'"`$\\]+""",
    re.DOTALL,
)
_TOKEN = re.compile(
    r"(?P<blank>[ \t]+|\\\n|#[^\n]*)|(?P<redirection>(?:[0-9]?|&)[<>]+[&|]?)|(?P<operator>&&|\|\||[\n;&|()])"
    rf"|(?P<word>(?:{_PART_OF_WORD.pattern})++)|(?P<error>.)",
    re.DOTALL,
)
_VARIABLE = re.compile(r"\$([A-Za-z_]\w*)|\$\{(\w+)\}")
_WITH_DEFAULT = re.compile(r"\$\{(\w+):?[-=?].*\}")
_ASSIGNING_EXPANSION = re.compile(r"\$\{\w+:?=|\$\(\(.*(?:=|\+\+|--)\w*")
_KEYWORDS = (
    "if",
    "then",
    "elif",
    "else",
    "fi",
    "while",
    "until",
    "do",
    "done",
    "esac",
    "{",
    "}",
    "!",
    "time",
)
_HEADINGS = ("for", "select", "case", "function")
_SETS_ITS_ARGUMENTS = (
    "for", "select", "read", "unset", "declare", "typeset", "local", "let", "getopts", "mapfile", "export",
    "readonly",
)  # fmt: skip
_IN_SCRIPT = "depends on the logic of a script; write the value out"
_IN_OTHER_SCRIPT = "may be set by a script that was not read; pass that too"


class Command(NamedTuple):
    """A command with its environment, and the files to which its output is redirected.

    If it may have variables that cannot be seen, `more_variables` says where they are.
    """

    words: list[ConfigNode]
    variables: dict[str, ConfigNode]
    more_variables: str
    outputs: list[str]


@dataclass
class _Statement:
    """A simple command before its words are expanded."""

    words: list[ConfigNode] = field(default_factory=list)
    outputs: list[ConfigNode] = field(default_factory=list)
    is_certain: bool = True  # whether it runs exactly once, and in the shell itself
    is_plain: bool = True  # whether it comes before the first compound command
    continues_list: bool = False


def _parse(lines: list[ConfigNode]) -> list[_Statement]:
    """Split a script into its simple commands. A text that is not understood to its end has none."""
    statements, number, redirection = [_Statement()], 0, ""
    for token in _TOKEN.finditer("".join(f"{line.text}\n" for line in lines)):
        text, current = token[0], statements[-1]
        match token.lastgroup:
            case "error":
                return []
            case "redirection":
                redirection = text
            case "word" if redirection:
                if redirection.endswith((">", "|")):
                    current.outputs.append(lines[number].part(text))
                redirection = ""
            case "word":
                _add_word(current, lines[number].part(text))
            case "operator" if current.words or current.outputs or text != "\n":
                _end_statement(statements, text)
        number += text.count("\n")
    return statements


def _end_statement(statements: list[_Statement], operator: str) -> None:
    if operator in ("&", "|"):  # they run what precedes them in a subshell
        for statement in reversed(statements):
            statement.is_certain = False
            if not statement.continues_list:
                break
    is_plain = statements[-1].is_plain and operator != "("
    is_certain = is_plain and operator in ("\n", ";", "&")
    statements.append(
        _Statement(is_certain=is_certain, is_plain=is_plain, continues_list=operator in ("&&", "||"))
    )


def _add_word(statement: _Statement, word: ConfigNode) -> None:
    if word.text == "{" and not statement.is_plain:  # it ends the heading of a function
        statement.words.clear()
    if not statement.words and word.text in (*_KEYWORDS, *_HEADINGS):
        statement.is_plain = statement.is_certain = False
    if statement.words or word.text not in _KEYWORDS:
        statement.words.append(word)


class Shell:
    """The state of a shell that runs a script in `document`. It can source the other `documents`."""

    def __init__(
        self, document: ConfigDocument, documents: list[ConfigDocument], environment: dict[str, ConfigNode]
    ) -> None:
        self._document, self._documents = document, documents
        self._variables, self._exported = dict(environment), set(environment)
        self._untracked: set[str] = set()
        self._exports_all = False
        self._more_variables = ""
        self._has_ended = False
        self.sourced: dict[ConfigDocument, None] = {}

    def run(self, lines: list[ConfigNode]) -> Iterator[Command]:
        """Yield the commands of a script without here-documents."""
        self._document.budget.spend(sum(len(line.text) + 1 for line in lines))
        statements = _parse(lines)
        yield from self._execute([statement for statement in statements if statement.is_plain])
        # Loops and functions run in any order, so a first pass forgets every variable that they may change.
        rest = [statement for statement in statements if not statement.is_plain]
        list(self._execute(rest))
        yield from self._execute(rest)

    def _execute(self, statements: list[_Statement]) -> Iterator[Command]:
        for statement in takewhile(lambda _: not self._has_ended, statements):
            self._document.budget.spend(len(self._variables))
            assignments = list(takewhile(lambda word: ASSIGNMENT.match(word.text), statement.words))
            written = statement.words[len(assignments) :]
            words = [part for word in written for part in self._expand(word)]
            if not words:
                for assignment in assignments:
                    self._assign(self._evaluate([assignment]), statement)
            elif words[0].text in (".", "source", "eval", "alias", "builtin", "command") or re.fullmatch(
                rf"{UNKNOWN}\w*", words[0].text
            ):
                yield from self._source(words, statement)
            elif not self._run_builtin(words, written[1:], statement):
                environment = {name: node for name, node in self._variables.items() if name in self._exported}
                outputs = [part.text for word in statement.outputs for part in self._expand(word)]
                yield Command(words, environment | self._evaluate(assignments), self._more_variables, outputs)
                is_last = words[0].text == "exit" or (words[0].text == "exec" and len(words) > 1)
                self._has_ended = is_last and statement.is_certain

    def _run_builtin(self, words: list[ConfigNode], written: list[ConfigNode], statement: _Statement) -> bool:
        """Apply a command that changes variables, and return whether it is one."""
        name, arguments = words[0].text, " ".join(word.text for word in words[1:])
        names = [word.text.partition("=")[0] for word in written]
        if name == "export" and statement.is_certain and all(map(str.isidentifier, names)):
            self._assign(self._evaluate(written), statement)
            self._exported.update(names)
        elif name == "set" and (option := re.search(r"([-+])(\w*a|\w*o allexport)", arguments)):
            self._exports_all = option[1] == "-"
            if not statement.is_certain:
                self._exports_all = False
                self._lose_track(_IN_SCRIPT)
        elif name in _SETS_ITS_ARGUMENTS or (name == "printf" and arguments.startswith("-v")):
            self._forget(re.sub(r"=\S*", "", arguments), words[0])
            if name in ("declare", "typeset"):  # a value may name a variable for which the other then stands
                self._forget(arguments, words[0])
            if name != "for" and any(word.text.startswith(UNKNOWN) for word in words):
                self._lose_track(_IN_SCRIPT)  # as after `export $(cat file)`
        elif not statement.is_plain and re.match(r"\w+ ?([-+*/]?=|\+\+|--$)", f"{name} {arguments}".strip()):
            self._forget(name, words[0])  # arithmetic, as in `(( name += 1 ))`
        else:
            return False
        return True

    def _source(self, words: list[ConfigNode], statement: _Statement) -> Iterator[Command]:
        """Run a script that was named. Any other code that runs in this shell may change every variable."""
        path = words[-1].text if words[0].text in (".", "source") else "?"
        script = self._document.find_file(path, self._documents)
        if script:
            script.used = True
            self.sourced[script] = None
        if script and statement.is_certain and not script.doubt and _parse(script.line_nodes):
            yield from self.run(script.line_nodes)
        else:
            self._lose_track(_IN_SCRIPT if script else _IN_OTHER_SCRIPT)
            yield Command(words[:1], {}, "", [])

    def _lose_track(self, reason: str) -> None:
        self._variables, self._more_variables = doubt_values(self._variables, reason), reason

    def _forget(self, text: str, place: ConfigNode) -> None:
        """Make each variable that a text names unknown for good: it may now be exported, or read-only."""
        names = re.findall(r"[A-Za-z_]\w*", text)
        for name in names:
            self._variables[name] = replace(place, text=UNKNOWN, problem=_IN_SCRIPT)
        self._untracked.update(names)
        self._exported.update(names)

    def _assign(self, values: dict[str, ConfigNode], statement: _Statement) -> None:
        self._variables |= values
        if not statement.is_certain or not self._untracked.isdisjoint(values):
            self._forget(" ".join(values), statement.words[0])
        if self._exports_all:
            self._exported.update(values)

    def _evaluate(self, words: list[ConfigNode]) -> dict[str, ConfigNode]:
        """Return the values of those words that are assignments."""
        values: dict[str, ConfigNode] = {}
        for word in words:
            if match := ASSIGNMENT.fullmatch(word.text):
                name, modifier, text = match.groups()
                # Whether an assignment sees an earlier one of the same command depends on the command.
                if modifier or text.startswith("(") or values.keys() & re.findall(r"\$\{?(\w+)", text):
                    values[name] = replace(word, text=UNKNOWN, problem=_IN_SCRIPT)
                else:
                    (values[name],) = self._expand(word.with_text(f"''{text}"), splits=False)
        return values

    def _expand(self, word: ConfigNode, splits: bool = True) -> list[ConfigNode]:
        """Return the arguments that a word becomes, without its quotes."""
        result = word.with_text("")
        fields: list[list[str]] = [[]]
        for part in _PART_OF_WORD.findall(word.text):
            if part.startswith("'"):
                fields[-1].append(part[1:-1])
            elif part.startswith('"'):
                pieces = _IN_DOUBLE_QUOTES.findall(part[1:-1])
                fields[-1].append("".join(self._substitute(piece, result) for piece in pieces))
            elif part.startswith("$") and splits:
                text = self._substitute(part, result)
                first, *others = re.split("[ \t\n]+", UNKNOWN if "IFS" in self._variables else text)
                fields[-1] += filter(None, [first])
                fields += ([other] if other else [] for other in others)
            elif splits and re.search(r",|\.\.", part.partition("{")[2]):  # brace expansion
                fields[-1].append(part.partition("{")[0] + UNKNOWN)
            elif part != "\\\n":
                fields[-1].append(self._substitute(part, result))
        return [result.with_text("".join(pieces)) for pieces in fields if pieces]

    def _substitute(self, part: str, result: ConfigNode) -> str:
        """Return the text of an escape, an expansion or a literal, and note in `result` what it rests on."""
        if len(part) == 1 or part[0] not in "\\$`":
            return part
        if part[0] == "\\":
            return part[1].strip("\n")
        result.is_expanded = True
        match = _VARIABLE.fullmatch(part) or _WITH_DEFAULT.fullmatch(part)
        value = self._variables.get(match[match.lastindex or 0]) if match else None
        if value is None or (not value and _WITH_DEFAULT.match(part)):
            self._forget(" ".join(_ASSIGNING_EXPANSION.findall(part)), result)
            value = ConfigNode(UNKNOWN, problem=self._more_variables)
        self._document.budget.spend(len(value.text))  # variables that refer to each other grow exponentially
        result.problem = value.problem or result.problem
        if value.text == UNKNOWN or (value.problem and not value):
            # The name suggests whether it holds flags.
            return UNKNOWN + re.sub(r"\W", "", re.sub("[@*]", "ARGS", part))
        return value.text
