"""A PostgreSQL primary of our own with a synchronous quorum of standbys, and the loads of DiskNode/OrderTable.cs through pgbench."""
import glob, os, pwd, re, shutil, signal, subprocess, tempfile

from service import CLIENTS, Failure, duration, say, wait_until

PROGRAMS = ["initdb", "postgres", "pg_basebackup", "pg_isready", "psql", "pgbench"]
PORT = 5432
STANDBYS = ["standby1", "standby2"]

TABLE = """
    CREATE TABLE orders (
        id bigserial PRIMARY KEY, customer text NOT NULL, total numeric NOT NULL, items int NOT NULL, address text NOT NULL, details text);
    INSERT INTO orders (customer, total, items, address, details)
    SELECT 'Customer ' || n, n % 99900 / 100.0, 1 + n % 19, n % 999 || ' Station Road, 12345 Springfield',
        left(repeat(md5(n::text), 29), 900)
    FROM generate_series(1, {records}) AS n"""
VALUES = "\\set n random(1000000, 9999999)\n\\set cents random(100, 99999)\n\\set items random(1, 19)\n"
ORDER = "'Greta ' || :n, :cents / 100.0, :items, '123 Station Road, ' || :cents || ' Springfield'"
SCRIPTS = {
    "insert": VALUES + f"INSERT INTO orders (customer, total, items, address) VALUES ({ORDER}) RETURNING id;\n",
    "update": VALUES + f"\\set id random(1, :records)\nUPDATE orders SET (customer, total, items, address) = ({ORDER}) WHERE id = :id;\n",
}


def find_programs(given):
    """Debian keeps the server's programs off the PATH."""
    initdb = shutil.which("initdb")
    folders = [given] if given else [initdb and os.path.dirname(os.path.realpath(initdb)), *glob.glob("/usr/lib/postgresql/*/bin")]
    for folder in folders:
        if folder and all(os.path.exists(os.path.join(folder, program)) for program in PROGRAMS):
            return os.path.abspath(folder)
    raise Failure(f"No folder with {', '.join(PROGRAMS)} was found. Name it with --postgresql, or pass --no-postgresql.")


class PostgreSql:
    """The servers have default settings, and listen only on sockets in their temporary folder.

    With a Rig of Peers/rig.py, they have its slow syncs, and the standbys reach the primary through its relay.
    """

    def __init__(self, programs, records, parent, connections=100, rig=None):
        self.programs, self.records, self.connections, self.servers = programs, records, connections, []
        self.rig, self.port = rig, rig.ports[0] if rig else PORT
        self.data = os.path.abspath(tempfile.mkdtemp(prefix="raftactors-postgresql-", dir=parent))
        environment = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
        environment.update(PGHOST=self.data, PGPORT=f"{self.port}", PGUSER="postgres", PGDATABASE="postgres", HOME=self.data, LC_ALL="C")
        self.how = {"cwd": self.data, "env": environment}

        # PostgreSQL refuses to run as root.
        if os.geteuid() == 0:
            user = pwd.getpwnam("nobody")
            os.chown(self.data, user.pw_uid, user.pw_gid)
            self.how.update(user=user.pw_uid, group=user.pw_gid, extra_groups=[])

    def __enter__(self):
        try:
            self._start_all()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for server in self.servers:
            server.send_signal(signal.SIGQUIT)
            server.wait()
        shutil.rmtree(self.data, ignore_errors=True)

    def load(self, kind, seconds):
        with open(os.path.join(self.data, "script.sql"), "w") as script:
            script.write(SCRIPTS[kind])
        os.chmod(script.name, 0o644)
        output = self._run(
            "pgbench", "--no-vacuum", "--protocol=prepared", f"--client={CLIENTS}", "--jobs=2", f"--time={max(1, round(seconds))}",
            f"--define=records={self.records}", "--file=script.sql", "--log", "--log-prefix=latency")
        slowest = 0
        for path in glob.glob(os.path.join(glob.escape(self.data), "latency.*")):
            with open(path) as log:
                slowest = max([slowest, *(int(line.split()[2]) for line in log)])
            os.remove(path)
        result = {"per_s": float(re.search(r"tps = ([\d.]+)", output)[1]), "max_ms": slowest / 1000}
        say(f"  PostgreSQL, {kind}: {result['per_s']:,.0f} a second, slowest {duration(result['max_ms'])}")
        return result

    def analyze(self, database="postgres"):
        """Autovacuum would take a minute to notice that new tables have grown."""
        self._sql("VACUUM ANALYZE", database)

    def _start_all(self):
        say(f"starting PostgreSQL with {self.records:,} rows")
        self._run("initdb", "--pgdata=primary", "--username=postgres", "--auth=trust", "--encoding=UTF8", "--no-sync")
        self._start("primary")
        wait_until(self._accepts, "PostgreSQL to start", 30)
        self._sql(TABLE.format(records=self.records))
        self._sql("VACUUM ANALYZE orders")
        for name in STANDBYS:
            self._run("pg_basebackup", f"--pgdata={name}", "--write-recovery-conf", "--checkpoint=fast")
            self._start(name)
        self._sql(f"ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 ({', '.join(STANDBYS)})'")
        self._sql("SELECT pg_reload_conf()")
        quorum = "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum' AND state = 'streaming'"
        wait_until(lambda: self._sql(quorum) == f"{len(STANDBYS)}", "the standbys", 30)
        self.version = self._sql("SHOW server_version").split()[0]

    def _start(self, name):
        folder = os.path.join(self.data, name)

        # Without a TCP address, the port only names the socket file.
        address = self.rig.address if self.rig and name == "primary" else ""
        place = ["-h", address, "-k", self.data, "-p", f"{self.port + len(self.servers)}", "-N", f"{self.connections}"]
        command = [os.path.join(self.programs, "postgres"), "-D", folder, *place, f"--cluster_name={name}"]
        if self.rig:
            # Only the standbys use it. Their first copy bypasses the relay, which stalls while one of its receivers does not read.
            command = [*self.rig.prefix, *command, f"--primary_conninfo=host=127.0.0.1 port={self.port} user=postgres"]
        with open(folder + ".log", "w") as log:
            self.servers.append(subprocess.Popen(command, stdout=log, stderr=log, **self.how))

    def _accepts(self):
        self._check_servers()
        return subprocess.run([os.path.join(self.programs, "pg_isready"), "--quiet"], **self.how).returncode == 0

    def _check_servers(self):
        for name, server in zip(["primary", *STANDBYS], self.servers):
            if server.poll() is not None:
                with open(os.path.join(self.data, name + ".log")) as log:
                    raise Failure(f"PostgreSQL's {name} has ended:\n{log.read()}")

    def _sql(self, text, database="postgres"):
        self._check_servers()
        return self._run("psql", "--no-psqlrc", "--tuples-only", "--no-align", "--command", text, database).strip()

    def _run(self, program, *arguments):
        done = subprocess.run([os.path.join(self.programs, program), *arguments], capture_output=True, text=True, **self.how)
        if done.returncode != 0:
            raise Failure(f"{program} has failed:\n{done.stderr}")
        return done.stdout
