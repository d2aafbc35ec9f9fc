"""The errors that a client receives, and the refusal that ends the run instead."""


class SqlError(Exception):
    """An ErrorResponse. The arguments are its SQLSTATE and its message."""


class Fatal(Exception):
    """Like `SqlError`, but it also ends the session."""


class UnsupportedSql(Exception):
    """The server does not implement a part of a statement. `what` names that part."""

    def __init__(
        self,
        what: str,
        advice: str = "it has only the SQL of advisory locks and lease rows, so rewrite or stub this",
    ) -> None:
        super().__init__(what)
        self.advice = advice
