"""Starts etcd, ZooKeeper and PostgreSQL on the testbed, with the demo's timeout of 4 s."""

import asyncio
import json
import re
import shutil
import subprocess
import sys
from contextlib import closing
from datetime import datetime
from pathlib import Path

import psycopg

from validation.real import lease_contender
from validation.real.client import ETCD_PORT
from validation.real.programs import find_postgres_programs
from validation.real.testbed import DATA, PROGRAMS, SERVERS, Command, Process, address, read_lines, wait_for
from validation.real.timeline import RoleChange

ETCD_PEER_PORT = 2380
ZOOKEEPER_PORT = 2181

JAVA = [
    "java",
    # Many JVMs share few cores, so each should spend little time on compiling and collecting garbage.
    "-Xmx200m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    # This would leave a file in /tmp.
    "-XX:-UsePerfData",
    # The testbed has neither IPv6 nor DNS.
    "-Djava.net.preferIPv4Stack=true",
    "-Djdk.net.hosts.file=/dev/null",
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
    "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
    f"--class-path={PROGRAMS}/jars/*:{PROGRAMS}/classes",
]


class Etcd:
    """Three members, whose own leader is the one that the trials watch."""

    def __init__(self, logs: Path) -> None:
        program = PROGRAMS / "etcd/usr/bin/etcd"
        self.version = subprocess.check_output([program, "--version"], text=True).splitlines()[0]
        peer_urls = {host: f"http://{address(host)}:{ETCD_PEER_PORT}" for host in SERVERS}
        cluster = ",".join(f"member{host}={url}" for host, url in peer_urls.items())
        self.processes = []
        for host in SERVERS:
            client_url = f"http://{address(host)}:{ETCD_PORT}"
            command: Command = [
                program,
                f"--name=member{host}",
                f"--data-dir={DATA}/{host}",
                f"--listen-client-urls={client_url}",
                f"--advertise-client-urls={client_url}",
                f"--listen-peer-urls={peer_urls[host]}",
                f"--initial-advertise-peer-urls={peer_urls[host]}",
                f"--initial-cluster={cluster}",
                "--logger=zap",
                "--pre-vote",
                "--heartbeat-interval=400",
                "--election-timeout=4000",
            ]
            self.processes.append(Process(host, command, logs / f"server{host}"))

    def read_role_changes(self) -> list[RoleChange]:
        """Read the logs, because polling the members would disturb them and be less exact."""
        changes = []
        for process in self.processes:
            for line in read_lines(process.stderr):
                found = re.search(r"became (leader|follower) at term", line)
                if found:
                    at_s = datetime.fromisoformat(json.loads(line)["ts"]).timestamp()
                    changes.append(RoleChange(at_s, process.host, is_leading=found[1] == "leader"))
        return sorted(changes)

    async def find_leader(self) -> Process | None:
        """Return the leader, if there is exactly one."""
        is_leading = {change.host: change.is_leading for change in self.read_role_changes()}
        leaders = [process for process in self.processes if is_leading.get(process.host)]
        return leaders[0] if len(leaders) == 1 else None


class ZooKeeper:
    """An ensemble of three servers, on which the contenders use Curator."""

    checks_clock_on_each_request = False

    def __init__(self, logs: Path, tick_ms: int) -> None:
        jars = [*PROGRAMS.glob("jars/zookeeper-[0-9]*"), *PROGRAMS.glob("jars/curator-recipes-*")]
        self.version = "; ".join(jar.stem for jar in jars)
        self.processes = []
        for host in SERVERS:
            folder = DATA / str(host)
            folder.mkdir()
            (folder / "myid").write_text(str(host), "utf-8")
            settings = [
                f"tickTime={tick_ms}",
                "initLimit=10",
                "syncLimit=5",
                f"dataDir={folder}",
                f"clientPort={ZOOKEEPER_PORT}",
                "admin.enableServer=false",
                *(f"server.{peer}={address(peer)}:2888:3888" for peer in SERVERS),
            ]
            (folder / "zoo.cfg").write_text("\n".join(settings), "utf-8")
            command: Command = [
                *JAVA,
                "org.apache.zookeeper.server.quorum.QuorumPeerMain",
                folder / "zoo.cfg",
            ]
            self.processes.append(Process(host, command, logs / f"server{host}"))

    def contender_command(self, election: str) -> Command:
        servers = ",".join(f"{address(host)}:{ZOOKEEPER_PORT}" for host in SERVERS)
        return [*JAVA, "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "Contender", election, servers]

    async def find_leader(self) -> Process | None:
        """Return the leader of the servers, once all of them are serving."""
        modes = [await self._ask_for_mode(process.host) for process in self.processes]
        if None in modes or "leader" not in modes:
            return None
        return self.processes[modes.index("leader")]

    async def _ask_for_mode(self, host: int) -> str | None:
        try:
            async with asyncio.timeout(2):
                reader, writer = await asyncio.open_connection(address(host), ZOOKEEPER_PORT)
                with closing(writer):
                    writer.write(b"srvr")
                    status = await reader.read()
        except OSError:
            return None
        found = re.search(r"Mode: (\w+)", status.decode())
        return found[1] if found else None


class Postgres:
    """A single server, with a row for the lease of each trial."""

    checks_clock_on_each_request = True

    def __init__(self, logs: Path) -> None:
        programs = find_postgres_programs(PROGRAMS)
        self.version = subprocess.check_output([programs / "postgres", "--version"], text=True).strip()
        folder = DATA / "postgres"
        folder.mkdir()
        # PostgreSQL refuses to run as root.
        shutil.chown(folder, "nobody")
        as_nobody = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
        initdb: Command = [programs / "initdb", "--auth=trust", "--username=postgres", "--no-locale", folder]
        subprocess.run([*as_nobody, *initdb], cwd=DATA, stdout=subprocess.DEVNULL, check=True)
        (folder / "pg_hba.conf").write_text("host all all samenet trust\n", "utf-8")
        self._host = SERVERS[0]
        command: Command = [
            *as_nobody,
            programs / "postgres",
            f"-D{folder}",
            f"--listen_addresses={address(self._host)}",
            "--unix_socket_directories=",
            # The default would leave files in the machine's /dev/shm when the server is killed.
            "--dynamic_shared_memory_type=mmap",
        ]
        self.processes = [Process(self._host, command, logs / "server")]

    async def create_table(self) -> None:
        await wait_for("PostgreSQL to start", self.find_leader)
        async with await lease_contender.connect(address(self._host)) as connection:
            await connection.execute(lease_contender.CREATE_TABLE)

    def contender_command(self, election: str) -> Command:
        return [sys.executable, "-m", lease_contender.__name__, election, address(self._host)]

    async def find_leader(self) -> Process | None:
        """Return the only server, once it accepts connections."""
        try:
            connection = await lease_contender.connect(address(self._host))
        except psycopg.OperationalError:
            return None
        await connection.close()
        return self.processes[0]
