"""Runs a WebAssembly program as a coroutine: it is suspended whenever it waits or exits.

That needs wasmtime's futures, which only its private C bindings offer. Its version is therefore pinned.
"""

import ctypes
import hashlib
import signal
import threading
import weakref
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.metadata import version
from pathlib import Path
from typing import Any

import wasmtime
from wasmtime import _ffi as ffi
from wasmtime._extern import wrap_extern

SUSPENDING = ("poll_oneoff", "proc_exit")
MEMORY_BYTES = (1 << 31) - 1
WINCH = 2
"""wasmtime's baseline compiler. The optimising one would take minutes for client-go."""
_Call = ctypes.CFUNCTYPE(
    ctypes.c_size_t, ctypes.c_void_p, ctypes.c_void_p, ctypes.POINTER(ctypes.c_int32), ctypes.c_size_t
)
_NO_FINALIZER = ctypes.CFUNCTYPE(None, ctypes.c_void_p)()
_resources: dict[weakref.ref[Instance], tuple[Any, wasmtime.Store]] = {}
"""The suspended call and the memory of each instance, which must be freed in this order."""


@contextmanager
def _uninterrupted() -> Iterator[None]:
    """Defer Ctrl-C and SIGTERM: an exception at the start of a callback from wasmtime aborts the process."""
    if threading.current_thread() is not threading.main_thread():  # only that one runs signal handlers
        yield
        return
    received: list[int] = []
    handlers = {
        number: signal.signal(number, lambda caught, frame: received.append(caught))
        for number in (signal.SIGINT, signal.SIGTERM)
    }
    try:
        yield
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
        if received:
            signal.raise_signal(received[0])


def _free_unreachable() -> None:
    """Free the instances of earlier runs, and of killed processes.

    The simulator does not tell a process that it has ended, but each run ends as garbage. A finalizer would
    not do, because it could run in the middle of a call from another instance.
    """
    for instance in [instance for instance in _resources if instance() is None]:
        future, store = _resources.pop(instance)
        ffi.wasmtime_call_future_delete(future)
        store.close()


class Module:
    """The machine code of a program, linked to the system of whichever instance is running."""

    def __init__(self, path: Path) -> None:
        config = wasmtime.Config()
        config.parallel_compilation = False  # worker processes are forked
        ffi.wasmtime_config_strategy_set(config.ptr(), WINCH)
        self.engine = wasmtime.Engine(config)
        key = hashlib.sha256(path.read_bytes() + version("wasmtime").encode()).hexdigest()[:16]
        compiled = path.with_suffix(f".{key}.cwasm")
        if not compiled.exists():
            for outdated in path.parent.glob(f"{path.stem}.*.cwasm"):
                outdated.unlink()
            partial = path.with_suffix(".partial")  # Ctrl-C must not leave half a file under the final name
            partial.write_bytes(wasmtime.Module.from_file(self.engine, path).serialize())
            partial.replace(compiled)
        self.code = wasmtime.Module.deserialize_file(self.engine, str(compiled))
        self.linker = wasmtime.Linker(self.engine)
        self.running: Instance
        self._resumed = ffi.wasmtime_func_async_continuation_callback_t(lambda _: not self.running.waits_in)
        imports = {(each.module, each.name): each.type for each in self.code.imports}
        self._callbacks = [self._define(*names, kind) for names, kind in imports.items()]

    def instantiate(self, system: Any) -> Instance:
        """Return a new process, which has not run yet."""
        with _uninterrupted():
            _free_unreachable()
            return Instance(self, system)

    def _define(self, space: str, name: str, kind: Any) -> Any:
        """Link an import. Return the callback, which must be kept alive."""
        end = 4 * len(kind.params)  # a value takes 16 bytes, of which the first 4 are read

        def call(_: Any, caller: Any, values: Any, count: int) -> int:
            try:
                values[0] = getattr(self.running.system, name)(*values[:end:4]) or 0
            except BaseException as error:  # it cannot propagate through wasmtime
                self.running.error = error
                return ctypes.cast(wasmtime.Trap(name)._consume(), ctypes.c_void_p).value or 0
            return 0

        def suspend(
            _: Any, caller: Any, values: Any, n: int, results: Any, m: int, trap: Any, then: Any
        ) -> None:
            self.running.waits_in = name, *(values[i].of.i32 for i in range(n))
            if m:
                results[0].kind, results[0].of.i32 = 0, 0
            then[0].callback = self._resumed

        where = self.linker.ptr(), space.encode(), len(space), name.encode(), len(name), kind.ptr()
        if name in SUSPENDING:
            callback = ffi.wasmtime_func_async_callback_t(suspend)
            ffi.wasmtime_linker_define_async_func(*where, callback, None, _NO_FINALIZER)
        else:
            callback = ctypes.cast(_Call(call), ffi.wasmtime_func_unchecked_callback_t)
            ffi.wasmtime_linker_define_func_unchecked(*where, callback, None, _NO_FINALIZER)
        return callback


class Instance:
    """One process of a program. Its imports are the methods of `system`, except those in `SUSPENDING`."""

    def __init__(self, module: Module, system: Any) -> None:
        self.module, self.system = module, system
        self.waits_in: tuple[Any, ...] = ()
        self.error: BaseException | None = None
        store = wasmtime.Store(module.engine)
        store.set_limits(memory_size=MEMORY_BYTES)
        self._failure = ctypes.POINTER(ffi.wasm_trap_t)(), ctypes.POINTER(ffi.wasmtime_error_t)()
        context, instance = store._context(), ffi.wasmtime_instance_t()
        future = ffi.wasmtime_linker_instantiate_async(
            module.linker.ptr(), context, module.code.ptr(), instance, *self._failure
        )
        if not ffi.wasmtime_call_future_poll(future) or any(self._failure):
            raise RuntimeError("the program cannot be instantiated")
        ffi.wasmtime_call_future_delete(future)

        def export(name: bytes) -> Any:
            found = ffi.wasmtime_extern_t()
            ffi.wasmtime_instance_export_get(context, instance, name, len(name), found)
            return wrap_extern(found)

        base = ctypes.addressof(
            export(b"memory").data_ptr(store).contents
        )  # reserved in full: it never moves
        self.memory = memoryview((ctypes.c_char * MEMORY_BYTES).from_address(base)).cast("B")
        self._start = export(b"_start")._func
        self._future = ffi.wasmtime_func_call_async(context, self._start, None, 0, None, 0, *self._failure)
        _resources[weakref.ref(self)] = self._future, store

    def resume(self) -> None:
        """Run until the next suspending call. `waits_in` is then its name and its arguments."""
        with _uninterrupted():
            self.module.running, self.waits_in = self, ()
            has_ended = ffi.wasmtime_call_future_poll(self._future)
            del self.module.running  # it would keep the whole run alive
        if has_ended:
            raise self.error or RuntimeError("the program trapped")
