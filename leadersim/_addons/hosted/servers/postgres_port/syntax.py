"""Parses statements with sqlglot, and reads the names and types in its trees."""

import re
from functools import lru_cache
from typing import Any

import sqlglot
from sqlglot import exp

from leadersim._addons.hosted.servers.postgres_port.errors import UnsupportedSql
from leadersim._addons.hosted.servers.postgres_port.values import Type

sqlglot.parse_one("select 1", read="postgres")  # load the dialect now, once for all runs
EXCLUDED = "excluded"
"""The name of the row that an INSERT proposed. A `Row` has its columns under `excluded.NAME`."""
_TYPES = {kind.name: kind for kind in Type if kind not in (Type.UNKNOWN, Type.NAME, Type.VOID)}
_TYPES |= {"INT": Type.INTEGER, "DOUBLE": Type.FLOAT8, "DECIMAL": Type.NUMERIC}
_AMBIGUOUS = re.compile(
    r"""'[^']*'|"[^"]*"|\binterval ?'(?P<count>\d+)' (?P<unit>second|minute|hour|day)\b"""
    r"|\binterval ?(?P<text>'[^']*')(?! (?:second|minute|hour|day|month|year)\b)"
    r"|(?<![\w.])(?P<function>now|make_interval|date_part|ifnull|nvl) ?\(",
    re.IGNORECASE,
)


def _explicit(token: re.Match[str]) -> str:
    """Respell what sqlglot would merge with forms that mean something else in PostgreSQL, or nothing."""
    if token["count"]:
        return f"CAST('{token['count']} {token['unit']}' AS interval)"
    if token["text"]:
        return f"CAST({token['text']} AS interval)"
    if token["function"]:
        return f"pg_catalog.{token[0]}"
    return token[0]


@lru_cache(maxsize=1000)
def tree(sql: str) -> Any:
    """Return the syntax tree of a statement, which must not be changed."""
    if not re.match(r"(select|insert|update|delete|create table)\b", sql, re.IGNORECASE):
        raise UnsupportedSql(" ".join(sql.split()[:2]).upper())
    try:
        return sqlglot.parse_one(_AMBIGUOUS.sub(_explicit, sql), read="postgres")
    except sqlglot.errors.SqlglotError:
        raise UnsupportedSql("the syntax") from None


def user_tables(node: Any) -> list[Any]:
    """Return the references to tables other than the system catalogs."""
    return [table for table in node.find_all(exp.Table) if not table.name.startswith("pg_")]


def only(node: Any, *parts: str) -> None:
    """Raise `UnsupportedSql` if `node` has other parts than these."""
    for part, value in node.args.items():
        if isinstance(value, exp.IndexParameters):  # every key has this node, even if it is empty
            only(value)
        elif value and part not in parts:
            raise UnsupportedSql(node.sql("postgres"))


def name_of(identifier: Any) -> str:
    """Return a name, in lower case unless it is quoted."""
    name = str(getattr(identifier, "name", identifier))
    return name if getattr(identifier, "quoted", False) else name.lower()


def alias_of(table: Any) -> str:
    """Return the name by which a statement refers to a table."""
    name = name_of(table.this)
    if alias := table.args.get("alias"):
        only(alias, "this")
        name = name_of(alias.this)
    if name == EXCLUDED:
        raise UnsupportedSql(f"a table with the name {EXCLUDED}")
    return name


def type_of(node: Any) -> tuple[Type, int | None]:
    """Return a type, and its maximum length if it has one."""
    if match := re.fullmatch(r"VARCHAR\((\d+)\)", node.sql()):
        return Type.VARCHAR, int(match[1])
    if node.sql() not in _TYPES:
        raise UnsupportedSql(f"the type {node.sql('postgres')}")
    return _TYPES[node.sql()], None
