"""Runs the manual's pages, the saved programs and the scenarios on a cluster made by `init`."""

import argparse
import json
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

import projects
import steps
from cluster import Cluster
from driver import Driver


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("norikv", "rust-driver", "wheel", "tarball"):
        parser.add_argument(f"--{name}", type=lambda path: Path(path).resolve(), required=True)
    parser.add_argument("--increments", type=int, default=100, help="at least, for each client")
    parser.add_argument("--faults", type=int, default=2, help="at least, during the increments")
    options = parser.parse_args()

    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        outside = [
            projects.Project(folder, {}, {"rust": [str(options.rust_driver)]}),
            projects.python(folder / "python", options.wheel),
            projects.typescript(folder / "typescript", options.tarball),
        ]
        cluster = stack.enter_context(Cluster(options.norikv, folder / "cluster"))
        variables = cluster.start()
        for project in outside:
            for source, command in project.programs.items():
                project.run(*command, variables=variables)
                print(f"ok  {source.relative_to(projects.ROOT)}", flush=True)
                cluster.clear()

        def start_drivers(scope: ExitStack) -> list[Driver]:
            return [
                scope.enter_context(Driver(name, command, project.folder, variables))
                for project in outside
                for name, command in project.drivers.items()
            ]

        drivers = start_drivers(stack)
        scenarios = json.loads(Path(__file__).with_name("scenarios.json").read_text())
        for name, scenario in scenarios.items():
            began = time.monotonic()
            with ExitStack() as scope:
                # A client that already avoids the node would not meet its fault.
                has_faults = any("call" not in step for step in scenario)
                steps.play(scenario, cluster, start_drivers(scope) if has_faults else drivers)
            cluster.heal()
            print(f"ok  {name} ({time.monotonic() - began:.1f} s)", flush=True)
        counted = steps.count_through_faults(options.increments, options.faults, cluster, drivers)
        print(f"ok  {counted}")


if __name__ == "__main__":
    main()
