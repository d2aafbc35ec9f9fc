"""Compiles SELECT statements: expressions, the functions for advisory locks, and the view pg_locks.

sqlglot parses them. A node or a clause that this module does not name raises `Unsupported`.
"""

from __future__ import annotations

import operator
import re
from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple, Protocol

import sqlglot
from sqlglot import exp

from sim.hosted.servers.postgres_port.values import (
    INTEGERS,
    NUMBERS,
    TEXTS,
    SqlError,
    Type,
    Unsupported,
    checked,
    hash_bytes,
    parsed,
)

sqlglot.parse_one("select 1", read="postgres")  # load the dialect now, once for all runs
VERSION = "15.18"
Row = dict[str, Any]
BOOLEAN, INTEGER, BIGINT, TEXT, OID = Type.BOOLEAN, Type.INTEGER, Type.BIGINT, Type.TEXT, Type.OID


class Context(Protocol):
    """The session in which a compiled statement runs, with the arguments of that statement."""

    arguments: list[Any]

    @property
    def server(self) -> object:
        """The server, which has a method for each view that returns its rows."""

    def lock(self, numbers: tuple[int, ...], shared: bool, of_transaction: bool, wait: bool) -> bool:
        """Request an advisory lock, and return whether it was granted."""

    def unlock(self, numbers: tuple[int, ...], shared: bool) -> bool:
        """Release an advisory lock, and return whether the session held it."""


class Value(NamedTuple):
    """A compiled expression. `name` is that of its column, and `parameter` its number if it is one."""

    type: Type
    of: Callable[[Context, Row], Any]
    name: str = "?column?"
    parameter: int = 0


class Query(NamedTuple):
    """A compiled SELECT."""

    columns: list[Value]
    rows: Callable[[Context], list[list[Any]]]


def _signed(value: int, bits: int) -> int:
    return (value + (1 << bits - 1)) % (1 << bits) - (1 << bits - 1)


# By name: the result type, the argument types, and the implementation, which first takes the session.
_FUNCTIONS: dict[str, tuple[Type, tuple[Type, ...], Callable[..., Any]]] = {
    "version": (TEXT, (), lambda _: f"PostgreSQL {VERSION} on x86_64-pc-linux-gnu"),
    "current_schema": (Type.NAME, (), lambda _: "public"),
    "current_database": (Type.NAME, (), lambda session: session.database),
    "current_user": (Type.NAME, (), lambda session: session.user),
    "current_setting": (TEXT, (TEXT,), lambda session, name: session.show(name)),
    "set_config": (TEXT, (TEXT, TEXT, BOOLEAN), lambda session, *given: session.set(*given)),
    "pg_is_in_recovery": (BOOLEAN, (), lambda _: False),
    "pg_backend_pid": (INTEGER, (), lambda session: session.pid),
    "pg_cancel_backend": (BOOLEAN, (INTEGER,), lambda session, pid: session.signal(pid, terminate=False)),
    "pg_terminate_backend": (BOOLEAN, (INTEGER,), lambda session, pid: session.signal(pid, terminate=True)),
    "pg_sleep": (Type.VOID, (Type.FLOAT8,), lambda session, seconds: session.sleep(seconds)),
    "pg_advisory_unlock_all": (Type.VOID, (), lambda session: session.unlock_all()),
    "hashtext": (INTEGER, (TEXT,), lambda _, text: _signed(hash_bytes(text.encode()), 32)),
    "hashtextextended": (BIGINT, (TEXT, BIGINT), lambda _, text, seed: hash_bytes(text.encode(), seed)),
}
_KEYWORD_FUNCTIONS = (exp.CurrentSchema, exp.CurrentDatabase, exp.CurrentUser)
_LOCK = re.compile("pg_(try_)?advisory_(xact_)?lock(_shared)?|pg_advisory_(un)lock(_shared)?")
_VIEWS = {
    "pg_locks": {
        "locktype": TEXT,
        "mode": TEXT,
        "granted": BOOLEAN,
        "pid": INTEGER,
        "objsubid": Type.SMALLINT,
    }
    | dict.fromkeys(("database", "classid", "objid"), OID),
    "pg_database": {"oid": OID, "datname": Type.NAME},
}
_CASTS = {"BOOLEAN": BOOLEAN, "SMALLINT": Type.SMALLINT, "INT": INTEGER, "BIGINT": BIGINT, "OID": OID}
_CASTS |= {"TEXT": TEXT, "VARCHAR": Type.VARCHAR}
_CAST_NAMES = {BOOLEAN: "bool", Type.SMALLINT: "int2", INTEGER: "int4", BIGINT: "int8"}
_COMPARISONS = {exp.EQ: "eq", exp.NEQ: "ne", exp.LT: "lt", exp.LTE: "le", exp.GT: "gt", exp.GTE: "ge"}
_ARITHMETIC = {exp.Add: "add", exp.Sub: "sub", exp.Mul: "mul", exp.BitwiseAnd: "and_", exp.BitwiseOr: "or_"}
_SHIFTS = {exp.BitwiseLeftShift: "lshift", exp.BitwiseRightShift: "rshift"}


def _only(node: Any, *parts: str) -> None:
    """Raise `Unsupported` if `node` has other parts than these."""
    if any(value for part, value in node.args.items() if part not in parts):
        raise Unsupported(node.sql("postgres"))


def _name(identifier: Any) -> str:
    return str(
        identifier.name
        if getattr(identifier, "quoted", False)
        else getattr(identifier, "name", identifier).lower()
    )


def _strict(kind: Type, function: Callable[..., Any], *arguments: Value, name: str = "?column?") -> Value:
    """Return a call of `function` on the session and the arguments. It is NULL if one of them is."""

    def of(session: Context, row: Row) -> Any:
        values = [argument.of(session, row) for argument in arguments]
        return None if None in values else checked(function(session, *values), kind)

    return Value(kind, of, name)


def _fits(given: Type, wanted: Type) -> bool:
    """Return whether PostgreSQL converts between two types implicitly."""
    if given in NUMBERS and wanted in NUMBERS:
        return NUMBERS.index(given) <= NUMBERS.index(wanted)
    return (
        given in (wanted, Type.UNKNOWN)
        or {given, wanted} <= {*TEXTS}
        or (wanted is OID and given in INTEGERS)
    )


class Compiler:
    """Compiles one statement. `parameters` has the type of each parameter, which is inferred if UNKNOWN."""

    def __init__(self, parameters: dict[int, Type]) -> None:
        self.parameters = parameters
        self._columns: dict[str, Type] = {}

    def statement(self, sql: str) -> Query:
        """Compile the text of a SELECT."""
        try:
            node = sqlglot.parse_one(sql, read="postgres")
        except sqlglot.errors.SqlglotError:
            raise Unsupported("the syntax") from None
        table = node.find(exp.Table)
        return self._type_lookup(node, sql) if table and table.name == "pg_type" else self._query(node)

    def _type_lookup(self, node: Any, sql: str) -> Query:
        """Answer that an extension is not installed. SQLAlchemy and Django ask this when they connect."""
        self.parameters |= {int(each.name): TEXT for each in node.find_all(exp.Parameter)}

        def rows(session: Context) -> list[list[Any]]:
            if not re.search("'(hstore|citext)'", f"{sql} {session.arguments}"):
                raise Unsupported("the table pg_type")
            return []

        return Query([Value(TEXT, lambda *_: None, each.output_name) for each in node.expressions], rows)

    def _source(self, node: Any) -> tuple[dict[str, Type], Callable[[Context], list[Row]]]:
        """Return the columns and the rows of the FROM clause."""
        if not node.args.get("from_"):
            return {}, lambda _: [{}]
        table = node.args["from_"].this
        if not isinstance(table, exp.Table) or table.name not in _VIEWS or table.db not in ("", "pg_catalog"):
            raise Unsupported(f"the table {table.sql('postgres')}")
        _only(table, "this", "db", "alias")
        if not re.search("'advisory'|objid|classid|datname", str(node.args.get("where"))):
            raise Unsupported(f"all rows of {table.name}")  # the real views have those of the system too
        return _VIEWS[table.name], lambda session: getattr(session.server, table.name)()

    def _query(self, node: Any) -> Query:
        if not isinstance(node, exp.Select):
            raise Unsupported(node.key.upper())
        outer, (self._columns, source) = self._columns, self._source(node)
        _only(node, "expressions", "from_", "where", "limit")
        where = self._as(BOOLEAN, node.args["where"].this if node.args.get("where") else exp.true())
        counts = any(each.parent_select is node for each in node.find_all(exp.Count))
        self._columns = {} if counts else self._columns
        columns = [self._known(self._value(each), TEXT) for each in node.expressions]
        limit = self._as(
            BIGINT, node.args["limit"].args.get("expression") if node.args.get("limit") else exp.null()
        )
        self._columns = outer

        def rows(session: Context) -> list[list[Any]]:
            found = [row for row in source(session) if where.of(session, row)]
            found = [{"count": len(found)}] if counts else found
            return [[column.of(session, row) for column in columns] for row in found[: limit.of(session, {})]]

        return Query(columns, rows)

    def _known(self, value: Value, kind: Type) -> Value:
        """Give `kind` to a value whose type is unknown."""
        if value.type is not Type.UNKNOWN:
            return value
        if value.parameter:
            self.parameters[value.parameter] = kind
            return value._replace(type=kind)
        return _strict(kind, lambda _, text: parsed(text, kind), value, name=value.name)

    def _as(self, kind: Type, node: Any) -> Value:
        value = self._value(node)
        if not _fits(value.type, kind):
            raise Unsupported(f"{node.sql('postgres')} as {kind.name.lower()}")
        return self._known(value, kind)

    def _value(self, node: Any) -> Value:
        if type(node) in (*_COMPARISONS, *_ARITHMETIC, *_SHIFTS):
            return self._operator(node)
        if isinstance(node, _KEYWORD_FUNCTIONS):
            return self._call(node.sql_name().lower(), [])
        compile_it: Callable[[Any], Value] | None = getattr(self, f"_on_{getattr(node, 'key', '')}", None)
        if compile_it is None:
            raise Unsupported(node.sql("postgres") if node else "a clause")
        return compile_it(node)

    def _operator(self, node: Any) -> Value:
        left, right = self._value(node.this), self._value(node.expression)
        left = self._known(left, right.type or TEXT)
        right = self._known(right, left.type)
        kind = left.type if _fits(right.type, left.type) else right.type
        function = getattr(operator, {**_COMPARISONS, **_ARITHMETIC, **_SHIFTS}[type(node)])
        if type(node) in _COMPARISONS and kind is OID:
            return _strict(
                BOOLEAN,
                lambda _, a, b: function(_cast(left.type, OID, a), _cast(right.type, OID, b)),
                left,
                right,
            )
        if type(node) in _COMPARISONS and _fits(left.type, kind):
            return _strict(BOOLEAN, lambda _, a, b: function(a, b), left, right)
        if not {left.type, right.type} <= {*NUMBERS[:3]}:
            raise Unsupported(node.sql("postgres"))
        if type(node) in _SHIFTS:
            bits = 16 << NUMBERS.index(left.type)
            return _strict(
                left.type, lambda _, a, b: _signed(function(a, b % max(32, bits)), bits), left, right
            )
        return _strict(kind, lambda _, a, b: function(a, b), left, right)

    def _call(self, name: str, nodes: list[Any]) -> Value:
        if lock := _LOCK.fullmatch(name):
            return self._lock(lock, [self._value(node) for node in nodes])
        if name not in _FUNCTIONS or len(nodes) != len(_FUNCTIONS[name][1]):
            raise Unsupported(f"the function {name}")
        result, kinds, function = _FUNCTIONS[name]
        return _strict(result, function, *map(self._as, kinds, nodes), name=name)

    def _lock(self, name: re.Match[str], keys: list[Value]) -> Value:
        kind = BIGINT if len(keys) == 1 else INTEGER
        if len(keys) not in (1, 2) or not all(_fits(key.type, kind) for key in keys):
            given = ", ".join(key.type.name.lower() for key in keys)
            raise SqlError("42883", f"function {name[0]}({given}) does not exist")
        tries, transaction, shared, unlocks = bool(name[1]), bool(name[2]), "shared" in name[0], bool(name[4])

        def call(session: Context, *numbers: int) -> Any:
            if unlocks:
                return session.unlock(numbers, shared)
            granted = session.lock(numbers, shared, transaction, wait=not tries)
            return granted if tries else ""

        result = BOOLEAN if tries or unlocks else Type.VOID
        return _strict(result, call, *(self._known(key, kind) for key in keys), name=name[0])

    # One method for each kind of node, named after its class ---------------------------------------

    def _on_anonymous(self, node: Any) -> Value:
        return self._call(_name(node.this), node.expressions)

    def _on_currentversion(self, node: Any) -> Value:
        return self._call("version", [])

    def _on_dot(self, node: Any) -> Value:
        if _name(node.this) != "pg_catalog":
            raise Unsupported(node.sql("postgres"))
        return self._value(node.expression)

    def _on_alias(self, node: Any) -> Value:
        return self._value(node.this)._replace(name=_name(node.args["alias"]))

    def _on_paren(self, node: Any) -> Value:
        return self._value(node.this)

    def _on_null(self, node: Any) -> Value:
        return Value(Type.UNKNOWN, lambda *_: None)

    def _on_boolean(self, node: Any) -> Value:
        return Value(BOOLEAN, lambda *_: node.this)

    def _on_literal(self, node: Any, sign: int = 1) -> Value:
        if node.is_string:
            return Value(Type.UNKNOWN, lambda *_: node.this)
        if not node.this.isdigit():
            return Value(Type.NUMERIC, lambda *_: sign * float(node.this))
        number = sign * int(node.this)
        kinds = (kind for kind, bits in ((INTEGER, 32), (BIGINT, 64)) if _signed(number, bits) == number)
        return Value(next(kinds, Type.NUMERIC), lambda *_: number)

    def _on_neg(self, node: Any) -> Value:
        if isinstance(node.this, exp.Literal) and not node.this.is_string:
            return self._on_literal(node.this, -1)
        return self._operator(
            exp.Sub(this=exp.cast(exp.Literal.number(0), "smallint"), expression=node.this.copy())
        )

    def _on_parameter(self, node: Any) -> Value:
        number = int(node.name)
        kind = self.parameters.setdefault(number, Type.UNKNOWN)
        return Value(kind, lambda session, _: session.arguments[number - 1], parameter=number)

    def _on_column(self, node: Any) -> Value:
        if (name := _name(node.this)) not in self._columns:
            raise Unsupported(f"the column {name}")
        return Value(self._columns[name], lambda _, row: row[name], name)

    def _on_count(self, node: Any) -> Value:
        if node.this.sql() not in ("*", "1"):
            raise Unsupported(node.sql("postgres"))
        return Value(BIGINT, lambda _, row: row["count"], "count")

    def _on_cast(self, node: Any) -> Value:
        kind = _CASTS.get(node.to.sql().partition("(")[0], Type.UNKNOWN)
        value = self._known(self._value(node.this), kind)
        if not kind or not (value.type in (kind, *TEXTS) or (value.type in INTEGERS and kind is not BOOLEAN)):
            raise Unsupported(node.sql("postgres"))
        inner = self._value(
            next(each for each in node.walk(bfs=False) if not isinstance(each, (exp.Cast, exp.Paren)))
        )
        name = _CAST_NAMES.get(kind, kind.name.lower()) if inner.name == "?column?" else inner.name
        length = next((int(each.name) for each in node.to.args.get("expressions") or ()), None)
        convert = partial(_cast, value.type, kind)
        return _strict(
            kind, lambda _, given: convert(given)[:length] if length else convert(given), value, name=name
        )

    def _on_dpipe(self, node: Any) -> Value:
        return _strict(
            TEXT, lambda _, a, b: a + b, self._as(TEXT, node.this), self._as(TEXT, node.expression)
        )

    def _on_abs(self, node: Any) -> Value:
        value = self._as(BIGINT, node.this)
        return _strict(value.type, lambda _, number: abs(number), value, name="abs")

    def _on_not(self, node: Any) -> Value:
        return _strict(BOOLEAN, lambda _, truth: not truth, self._as(BOOLEAN, node.this))

    def _on_and(self, node: Any, decisive: bool = False) -> Value:
        left, right = self._as(BOOLEAN, node.this), self._as(BOOLEAN, node.expression)

        def of(session: Context, row: Row) -> Any:
            if (first := left.of(session, row)) is decisive or (second := right.of(session, row)) is decisive:
                return decisive
            return None if None in (first, second) else not decisive

        return Value(BOOLEAN, of)

    def _on_or(self, node: Any) -> Value:
        return self._on_and(node, decisive=True)

    def _on_is(self, node: Any) -> Value:
        left, right, negated = (
            self._value(node.this),
            self._as(BOOLEAN, node.expression),
            bool(node.args.get("negate")),
        )
        return Value(
            BOOLEAN, lambda session, row: (left.of(session, row) is right.of(session, row)) != negated
        )

    def _on_exists(self, node: Any) -> Value:
        select = node.this.copy()
        if isinstance(select, exp.Select) and select.is_star:
            select.set("expressions", [])
        rows = self._query(select).rows
        return Value(BOOLEAN, lambda session, _: bool(rows(session)), "exists")

    def _on_subquery(self, node: Any) -> Value:
        _only(node, "this")
        query = self._query(node.this)

        def of(session: Context, _: Row) -> Any:
            if len(rows := query.rows(session)) > 1:
                raise SqlError("21000", "more than one row returned by a subquery used as an expression")
            return rows[0][0] if rows else None

        return query.columns[0]._replace(of=of, parameter=0)


def _cast(given: Type, wanted: Type, value: Any) -> Any:
    """Convert between integers and text. An OID and a 32-bit integer are converted bit for bit."""
    if given in TEXTS or wanted in TEXTS:
        return parsed(str(value), wanted)
    if wanted is OID and given is not BIGINT:
        return value % (1 << 32)
    return _signed(value, 32) if (given, wanted) == (OID, INTEGER) else checked(value, wanted)
