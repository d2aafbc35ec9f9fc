"""The data and the settings of a PostgreSQL server, which all of its processes share."""

from dataclasses import dataclass, field

from leadersim._addons.hosted.patroni.config import milliseconds
from protocols.api import MS
from protocols.common.replication import Branch, Position

FIRST_POSITION = Position((Branch(1, 0, "", 0),), 1 << 24)
_EMPTY = (
    "archive_cleanup_command archive_command archive_mode primary_conninfo primary_slot_name "
    "promote_trigger_file recovery_end_command recovery_target recovery_target_lsn recovery_target_name "
    "recovery_target_time recovery_target_xid restore_command synchronous_standby_names"
)
DEFAULTS = {
    "synchronous_commit": "on",
    "wal_log_hints": "off",
    "wal_sender_timeout": "60000",
    "wal_receiver_timeout": "60000",
    "wal_retrieve_retry_interval": "5000",
    "recovery_min_apply_delay": "0",
    "recovery_target_timeline": "latest",
    **dict.fromkeys(_EMPTY.split(), ""),
}


@dataclass(slots=True)
class StoredDatabase:
    """What a data directory holds besides its text files. It begins as that of a standby that was shut down.

    Attributes:
        state: The state of the cluster, in the words of pg_controldata.
        checkpoint: The start of the latest checkpoint record.
        slots: The offset of each physical replication slot.
    """

    position: Position = FIRST_POSITION
    state: str = "shut down in recovery"
    checkpoint: Position = FIRST_POSITION
    slots: dict[str, int] = field(default_factory=dict)
    wal_log_hints: bool = True


class Settings(dict[str, str]):
    """The settings that are in effect, by name."""

    def load(self, values: dict[str, str]) -> None:
        """Replace all settings."""
        self.clear()
        self.update(values)

    def duration(self, setting: str) -> int:
        """Return a setting that is a duration, in nanoseconds."""
        return (milliseconds(self[setting]) or 0) * MS
