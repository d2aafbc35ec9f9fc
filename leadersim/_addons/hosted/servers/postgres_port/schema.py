"""The definition of a table. It never changes, so compiled statements stay valid."""

from dataclasses import dataclass
from typing import Any

from sqlglot import exp

from leadersim._addons.hosted.servers.postgres_port.errors import SqlError, UnsupportedSql
from leadersim._addons.hosted.servers.postgres_port.syntax import name_of, only, tree, type_of
from leadersim._addons.hosted.servers.postgres_port.values import Type

CREATE_IT = "the database starts empty and has no catalog of tables, so run CREATE TABLE IF NOT EXISTS first"
_SERIALS = {"SERIAL": Type.INTEGER, "BIGSERIAL": Type.BIGINT}


@dataclass(slots=True)
class SqlColumn:
    """A column. `stored_as` is its name in SQLite, which ignores case, and `default` is a syntax tree."""

    stored_as: str
    type: Type
    length: int | None
    default: Any
    not_null: bool = False


class SqlTable:
    """What the CREATE TABLE statement `sql` defines. `keys` has the columns of each unique constraint."""

    def __init__(self, sql: str) -> None:
        node = tree(sql)
        only(node, "this", "kind", "exists")
        if not isinstance(node.this, exp.Schema) or not node.find(exp.ColumnDef):
            raise UnsupportedSql("this form of CREATE TABLE")
        self.sql = sql
        self.name = table_name(node.this.this)
        self.columns: dict[str, SqlColumn] = {}
        self.keys: list[list[SqlColumn]] = []
        self.checks: list[Any] = []
        for part in node.this.expressions:
            if isinstance(part, exp.ColumnDef):
                self._add_column(part)
        for part in node.this.expressions:
            if not isinstance(part, exp.ColumnDef):
                self._add_constraint(part, [])
        self.types = {name: column.type for name, column in self.columns.items()}

    def column(self, node: Any) -> SqlColumn:
        """Return the column that an unqualified name refers to."""
        if isinstance(node, exp.Ordered | exp.Column):
            only(node, "this")
            return self.column(node.this)
        if not isinstance(node, exp.Identifier) or name_of(node) not in self.columns:
            raise UnsupportedSql(f"the column {node.sql('postgres')}")
        return self.columns[name_of(node)]

    def _add_column(self, node: Any) -> None:
        only(node, "this", "kind", "constraints")
        name = name_of(node.this)
        stored_as = f"c{len(self.columns)}"
        if name in self.columns:
            raise SqlError("42701", f'column "{name}" specified more than once')
        if node.kind is None or node.kind.is_type("decimal"):
            raise UnsupportedSql(f"the column {node.sql('postgres')}", "use bigint or double precision")
        if serial := _SERIALS.get(node.kind.sql()):  # a statement that needs this default is refused
            column = SqlColumn(stored_as, serial, None, exp.Anonymous(this="nextval"), not_null=True)
        else:
            column = SqlColumn(stored_as, *type_of(node.kind), exp.null())
        self.columns[name] = column
        for constraint in node.constraints:
            rule = constraint.args.get("kind") or constraint
            if isinstance(rule, exp.DefaultColumnConstraint):
                column.default = rule.this
            elif isinstance(rule, exp.NotNullColumnConstraint):
                column.not_null |= not rule.args.get("allow_null")
            else:
                self._add_constraint(rule, [column])

    def _add_constraint(self, node: Any, columns: list[SqlColumn]) -> None:
        """Add a constraint, which applies to `columns` unless it lists its own."""
        only(node, "this", "expressions")
        if isinstance(node, exp.Constraint):
            for named in node.expressions:
                self._add_constraint(named, columns)
        elif isinstance(node, exp.CheckColumnConstraint):
            self.checks.append(node.this)
        elif isinstance(node, exp.UniqueColumnConstraint):
            self.keys.append([*map(self.column, node.this.expressions)] if node.this else columns)
        elif isinstance(node, exp.PrimaryKey | exp.PrimaryKeyColumnConstraint):
            self.keys.append([*map(self.column, node.expressions)] or columns)
            for column in self.keys[-1]:
                column.not_null = True  # SQLite would allow NULL in a primary key
        else:
            raise UnsupportedSql(f"the constraint {node.sql('postgres')}")


def table_name(node: Any) -> str:
    """Return the name of a table in the schema `public`."""
    if not isinstance(node, exp.Table) or not isinstance(node.this, exp.Identifier):
        raise UnsupportedSql(f"the table {node.sql('postgres')}")
    only(node, "this", "db", "alias")
    if node.name.startswith("pg_") or node.db not in ("", "public"):
        raise UnsupportedSql(f"the table {node.sql('postgres')}", f"{CREATE_IT}, in the schema public")
    return name_of(node.this)


def find_table(node: Any, tables: tuple[SqlTable, ...]) -> SqlTable:
    """Return a table. A missing one is refused, because in production a migration may have created it."""
    name = table_name(node)
    for table in tables:
        if table.name == name:
            return table
    raise UnsupportedSql(f"the table {name}", CREATE_IT)
