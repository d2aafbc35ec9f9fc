"""The committed rows. Each table is the image of an SQLite database, in which it has the name `t`.

A statement works on a copy of the image, so nobody sees its changes before they are on the disk.
"""

import json
import os
import sqlite3
from collections.abc import Callable, Sequence
from contextlib import closing
from pathlib import Path
from typing import Any

from leadersim._addons.hosted.servers.postgres_port.errors import SqlError, UnsupportedSql
from leadersim._addons.hosted.servers.postgres_port.schema import SqlTable
from leadersim._addons.hosted.servers.postgres_port.values import Row, Type

_FILE = Path("/leadersim-postgres.json")
_VIOLATIONS = {
    sqlite3.SQLITE_CONSTRAINT_UNIQUE: ("23505", "duplicate key value violates unique constraint"),
    sqlite3.SQLITE_CONSTRAINT_NOTNULL: ("23502", "null value violates not-null constraint"),
    sqlite3.SQLITE_CONSTRAINT_CHECK: ("23514", "new row violates check constraint"),
}


def row_of(table: SqlTable, cells: Sequence[Any], prefix: str = "") -> Row:
    """Return the row that SQLite stores as `cells`."""
    row: Row = {}
    for (name, kind), cell in zip(table.types.items(), cells, strict=True):
        if kind is Type.BOOLEAN and cell is not None:  # SQLite has no booleans
            cell = bool(cell)
        row[prefix + name] = cell
    return row


def executed(
    table: SqlTable, image: bytes, sql: str, evaluate: Callable[..., Any]
) -> tuple[list[Row], bytes]:
    """Run a statement of SQLite that may call `evaluate`, and return its rows and the new image."""
    if sqlite3.sqlite_version_info < (3, 36):
        raise UnsupportedSql(
            f"tables with SQLite {sqlite3.sqlite_version}", "use a Python with 3.36 or newer"
        )
    raised: list[Exception] = []

    def call(*arguments: Any) -> Any:
        try:
            return evaluate(*arguments)
        except Exception as error:
            raised.append(error)  # sqlite3 discards it
            raise

    with closing(sqlite3.connect(":memory:", isolation_level=None)) as connection:
        connection.create_function("evaluate", -1, call)
        if image:
            connection.deserialize(image)
        try:
            return [row_of(table, cells) for cells in connection.execute(sql)], connection.serialize()
        except sqlite3.IntegrityError as error:
            raise SqlError(*_VIOLATIONS[error.sqlite_errorcode]) from None
        except sqlite3.OperationalError as error:
            if raised:
                raise raised[0] from None
            raise UnsupportedSql(f"a statement to which SQLite says: {error}") from None


class TableStorage:
    """The tables of all databases. `is_committing` is true while a change waits for the disk."""

    def __init__(self) -> None:
        self.images: dict[tuple[str, SqlTable], bytes] = {}  # by the name of the database, and the table
        self.is_committing = False
        if _FILE.exists():
            saved = json.loads(_FILE.read_bytes())
            # A crash may have left a commit in the page cache, which must be durable before anyone reads it.
            self.commit({(database, SqlTable(sql)): bytes.fromhex(image) for database, sql, image in saved})

    def tables(self, database: str) -> tuple[SqlTable, ...]:
        """Return the tables of a database."""
        return tuple(table for owner, table in self.images if owner == database)

    def rows(self, database: str, table: SqlTable) -> list[Row]:
        """Return the rows of a table."""
        return executed(table, self.images[database, table], "SELECT * FROM t", lambda: None)[0]

    def commit(self, changed: dict[tuple[str, SqlTable], bytes]) -> None:
        """Make images durable, and then visible. On the simulated disk, an fsync is atomic."""
        images = self.images | changed
        self.is_committing = True
        saved = [(database, table.sql, image.hex()) for (database, table), image in images.items()]
        _FILE.write_bytes(json.dumps(saved).encode())
        try:
            os.sync()
        except OSError:
            os._exit(1)  # PostgreSQL panics if it cannot write its log
        self.images = images
        self.is_committing = False
