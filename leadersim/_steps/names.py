"""Tells a step that cannot happen now from one whose timer or message no longer exists, as after a rename.

A protocol does not declare these names. It may create a timer only when it needs one, and the payloads of TCP
have no handlers. Such names are looked for in its modules.
"""

import linecache
import re
import sys
from collections.abc import Iterator
from types import ModuleType

from protocols.api import NodeId
from protocols.common import tcp
from sim.lazy_imports import resolve
from sim.steps.execution import Execution, Step
from sim.syntax.base import nearest


class KnownNames:
    """Watches an execution from its start, and remembers the names of processes that have ended too."""

    def __init__(self, execution: Execution) -> None:
        self._execution = execution
        self._classes: set[type] = set(type(execution.setup.parameters).__mro__)
        self._timers: set[str] = set()
        self._messages: set[str] = set()
        self._uses_tcp = False
        execution.world.listen("started", lambda node, incarnation: self._learn(node))
        execution.world.listen("sent", lambda node, sent: self._messages.add(sent.step.value))

    def unknown_name(self, step: Step) -> str:
        """Return a clause that says which name in a step is unknown, or "" if none is."""
        for node in self._execution.world.processes:
            self._learn(node)
        if step.action in ("timer", "repeat", "before_timer") and not self._is_timer(step.value):
            return f"{step.node} has no timer '{step.value}'{nearest(step.value, sorted(self._timers))}"
        if step.action == "receive" and not self._is_message(step.value):
            return f"{step.node} knows no message '{step.value}'{nearest(step.value, sorted(self._messages))}"
        return ""

    def _learn(self, node: NodeId) -> None:
        process = self._execution.world.processes[node]
        machine = self._execution.machines[node]
        self._classes.update(type(process).__mro__)
        self._timers.update(machine.timers)
        self._messages.update(cls.__name__ for cls in process.handlers)
        self._uses_tcp |= bool(machine.tcp.programs)

    def _is_timer(self, name: str) -> bool:
        if name in self._timers:
            return True
        stem = " ".join(word for word in name.split(" ") if word not in self._execution.machines)
        # As in timer("beat", ...), timer(f"beat {peer}", ...) or BEAT = "beat".
        literal = re.compile(rf"""(timer\(\s*|[A-Z] = )f?["']{re.escape(stem)}(["']| \{{)""")
        files = [getattr(module, "__file__", None) or "" for module in self._modules()]
        return any(
            literal.search("".join(linecache.getlines(file))) for file in files if file.endswith(".py")
        )

    def _is_message(self, name: str) -> bool:
        if name in self._messages:
            return True
        return self._uses_tcp and any(
            isinstance(resolve(vars(each).get(name)), type) for each in (tcp, *self._modules())
        )

    def _modules(self) -> Iterator[ModuleType]:
        """Yield the modules of the protocol's classes, and the other modules of their packages."""
        homes = {cls.__module__.rpartition(".")[0] or cls.__module__ for cls in self._classes - {object}}
        for name, module in sys.modules.copy().items():
            if any(f"{name}.".startswith(f"{home}.") for home in homes):
                yield module
