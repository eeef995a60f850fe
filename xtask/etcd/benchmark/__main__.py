"""Runs the chosen benchmarks, and prints their results as Markdown."""

import argparse
import signal
import sys
from pathlib import Path

from . import breadth, distance, idle, large, speed, watchers
from .systems import Programs

PARTS = ["speed", "distance", "breadth", "watchers", "idle", "large"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--norikv", type=Path, required=True, help="a release build")
    parser.add_argument("--scripts", type=Path, required=True, help="the acceptance scripts")
    parser.add_argument("--plot", type=Path, required=True)
    parser.add_argument("parts", nargs="*", help=f"any of {', '.join(PARTS)}; all by default")
    arguments = parser.parse_args()
    if unknown := set(arguments.parts) - set(PARTS):
        parser.error(f"{', '.join(unknown)} is not one of {', '.join(PARTS)}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    programs = Programs.install(arguments.norikv, arguments.scripts)
    parts = arguments.parts or PARTS
    if "speed" in parts:
        speed.run(programs, arguments.plot)
    if "distance" in parts:
        distance.run(programs)
    if "breadth" in parts:
        breadth.run(programs)
    if "watchers" in parts:
        watchers.run(programs)
    if "idle" in parts:
        idle.run(programs)
    if "large" in parts:
        large.run(programs)


main()
