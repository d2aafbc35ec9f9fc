"""Forms of the files of Patroni and Sentinel, with what must be read from each."""

MEMBER = "scope: a\nrestapi: {listen: ':8008'}\npostgresql: {listen: ':5432', data_dir: /d}\n"
MONITOR = "sentinel monitor m 10.0.0.1 6379 2\n"
NO_REDIS_CONF = "[0] [10000] [0]"
STOCK = "(300000) (1048576) (0) (0) (0)"
FORMS = {
    "no timers": (MEMBER + "bootstrap: {dcs: {}}", f"patroni ? (30000) (10000) (10000) {STOCK} (1)"),
    "a unit": (MEMBER + "bootstrap: {dcs: {ttl: 60s}}", "invalid"),
    "a password that is a tag": (MEMBER + "ctl:\n  password: !secret\n", "invalid"),
    "a password that is an alias": (MEMBER + "ctl:\n  password: *secret\n", "invalid"),
    "a template": (MEMBER + "bootstrap: {dcs: {ttl: '${TTL}'}}", f"patroni ? ? (10000) (10000) {STOCK} (1)"),
    "a template for all": (MEMBER + "bootstrap: {dcs: '{{ dcs }}'}", "patroni ? ? ? ? ? ? ? ? ? (1)"),
    "a template for a switch": (
        MEMBER + "bootstrap: {dcs: {synchronous_mode: $SYNC}}",
        "patroni ? (30000) (10000) (10000) (300000) (1048576) (0) ? (0) (1)",
    ),
    "capitals": (
        MEMBER + "bootstrap: {dcs: {failsafe_mode: TRUE}}\nwatchdog: {mode: REQUIRED}",
        "patroni ? (30000) (10000) (10000) (300000) (1048576) 1 (0) (0) 2",
    ),
    "a standby cluster": (MEMBER + "bootstrap: {dcs: {standby_cluster: {host: a}}}", "unsupported"),
    "paused": ("loop_wait: 10\npause: true", "unsupported"),
    "a comment after a directive": (MONITOR + "sentinel failover-timeout m 9000 # ms", "invalid"),
    "another master": (MONITOR + "sentinel failover-timeout M 9000", "invalid"),
    "no monitor": (
        "sentinel down-after-milliseconds m 9000",
        f"sentinel ? ? 9000 (180000) (1) {NO_REDIS_CONF}",
    ),
    "a variable": (
        MONITOR + "sentinel down-after-milliseconds m $DOWN",
        f"sentinel ? 2 ? (180000) (1) {NO_REDIS_CONF}",
    ),
    "a unit that atoi drops": (
        MONITOR + "sentinel down-after-milliseconds m 900ms",
        f"sentinel ? 2 900 (180000) (1) {NO_REDIS_CONF}",
    ),
}
DOWN = "sentinel down-after-milliseconds m {}\n"
