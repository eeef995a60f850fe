"""Sends requests to the applications in `apps/` while each node restarts. None may fail."""

import os
import shutil
import signal
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPConnection, HTTPException
from pathlib import Path

import projects
from cluster import NODES, Cluster
from waiting import eventually

GREETING = "hello from the cluster"
USERS_PER_APP = 4
VISITS_BETWEEN_RESTARTS = 20
TIMEOUT = 90

UVICORN = "venv/bin/uvicorn fastapi_app:app --host {host} --port {port} --log-level warning"
GUNICORN = (
    "venv/bin/gunicorn wsgi_app:app --bind {host}:{port} --preload"
    " --workers 2 --threads 2 --no-control-socket"
)
NEXT = "node_modules/.bin/next start --hostname {host} --port {port}"


class App:
    """`GET /` reads a key, and `POST /visit` increments a counter under a lock."""

    def __init__(self, name: str, address: str) -> None:
        self.name = name
        self.sums: list[int] = []
        self.failures: list[str] = []
        self._address = address

    def check_greeting(self, path: str = "/") -> None:
        assert GREETING in self._request("GET", path), f"{self.name}: {path} has no greeting"

    def visit_until(self, stop: threading.Event) -> None:
        while not stop.is_set():
            try:
                self.check_greeting()
                self.sums.append(int(self._request("POST", "/visit")))
            except (AssertionError, ValueError) as error:
                self.failures.append(str(error))
                return

    def await_visits(self) -> None:
        goal = len(self.sums) + VISITS_BETWEEN_RESTARTS

        def check() -> None:
            assert self.failures or len(self.sums) >= goal, f"{self.name} stopped serving"

        eventually(check, TIMEOUT)

    def _request(self, method: str, path: str) -> str:
        try:
            with closing(HTTPConnection(self._address, timeout=TIMEOUT)) as connection:
                connection.request(method, path)
                response = connection.getresponse()
                body = response.read().decode()
        except (OSError, HTTPException) as error:
            raise AssertionError(f"{self.name}: {method} {path}: {error!r}") from error
        assert response.status == 200, f"{self.name}: {method} {path}: {response.status} {body}"
        return body


@contextmanager
def running(command: str, folder: Path, variables: dict[str, str]) -> Iterator[None]:
    """Runs a server in its own process group, so that its workers stop with it."""
    environment = os.environ | variables
    server = subprocess.Popen(command.split(), cwd=folder, env=environment, start_new_session=True)
    try:
        yield
    finally:
        os.killpg(server.pid, signal.SIGKILL)
        server.wait()


def restart_under_load(cluster: Cluster, apps: list[App]) -> None:
    stop = threading.Event()
    with ThreadPoolExecutor(USERS_PER_APP * len(apps)) as threads:
        users = [threads.submit(app.visit_until, stop) for app in apps * USERS_PER_APP]
        try:
            for node in NODES:
                for app in apps:
                    app.await_visits()
                cluster.restart(node)
            for app in apps:
                app.await_visits()
        finally:
            stop.set()
    for user in users:
        user.result()
    for app in apps:
        assert not app.failures, app.failures
        expected = list(range(1, len(app.sums) + 1))
        assert sorted(app.sums) == expected, f"{app.name} lost or repeated an increment"
        print(f"ok  {app.name}: {2 * len(app.sums)} requests")


def main() -> None:
    options = projects.argument_parser(__doc__).parse_args()
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        shutil.copytree(projects.SCENARIOS / "apps", folder / "apps")
        python, node = projects.Project(folder / "apps"), projects.Project(folder / "apps/next")
        python.pip_install(str(options.wheel), "--requirement", "requirements.txt")
        node.npm_install(str(options.tarball))

        cluster = stack.enter_context(Cluster(options.norikv, folder / "cluster"))
        variables = cluster.start() | {"NEXT_TELEMETRY_DISABLED": "1"}
        cluster.put("greeting", GREETING)
        node.run("node_modules/.bin/next", "build", variables=variables)

        def start(name: str, port: int, project: projects.Project, command: str) -> App:
            command = command.format(host=cluster.host, port=port)
            stack.enter_context(running(command, project.folder, variables))
            app = App(name, f"{cluster.host}:{port}")
            eventually(app.check_greeting, TIMEOUT)
            return app

        fastapi = start("FastAPI", 7101, python, UVICORN)
        gunicorn = start("gunicorn", 7102, python, GUNICORN)
        nextjs = start("Next.js", 7103, node, NEXT)
        nextjs.check_greeting("/static")
        restart_under_load(cluster, [fastapi, gunicorn, nextjs])


if __name__ == "__main__":
    main()
