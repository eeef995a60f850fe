"""Runs the same scripts on NoriKV and Valkey, and compares replies, error codes and keys."""

import argparse
import sys
import time
from contextlib import ExitStack
from pathlib import Path

from random_scripts import CLOCK_UNITS, EXPRESSIONS, FAR_SECONDS, KNOWN_DIFFERENCES, Case, draw
from resp import Connection, Reply
from servers import Cluster, start_valkey

MANUAL = Path(__file__).resolve().parents[2] / "docs/develop/redis-scripts.md"


def run(server: Connection, case: Case) -> list[Reply]:
    """Returns the replies, and then the value and the expiry time of each key."""
    replies = server.pipeline(case.commands)
    values = server.pipeline([["GET", key] for key in case.keys])
    expiries = server.pipeline([["PEXPIRETIME", key] for key in case.keys])
    # NoriKV evicts scripts sooner than Valkey, so no case may find an earlier one's script.
    flushed = server.call("SCRIPT", "FLUSH")
    return [*replies, *values, *([b"PEXPIRETIME", expiry] for expiry in expiries), flushed]


def differences(ours: Reply, theirs: Reply, clock_seconds: float) -> list[str]:
    """A reply that depends on the clock follows its command's name, and may be off by that much."""
    match ours, theirs:
        case [bytes(name), int(our_time)], [other, int(their_time)] if name == other:
            unit = CLOCK_UNITS.get(name.decode("latin-1"), 0)
            depends_on_clock = 0 < their_time < FAR_SECONDS * unit
            if depends_on_clock and abs(our_time - their_time) <= clock_seconds * unit:
                return []
        case list(), list() if len(ours) == len(theirs):
            pairs = zip(ours, theirs, strict=True)
            return [found for pair in pairs for found in differences(*pair, clock_seconds)]
    return [] if ours == theirs else [f"NoriKV {ours!r}, Valkey {theirs!r}"]


def case_of(expression: str) -> Case:
    # The table tells an error that is returned from one that is raised.
    return Case([], [["EVAL", f"return {text}", 0] for text in (expression, f"{{{expression}}}")])


def check_known_differences(norikv: Connection, valkey: Connection) -> bool:
    manual, problems = MANUAL.read_text(), []
    for topic, expression in KNOWN_DIFFERENCES:
        if run(norikv, case_of(expression)) == run(valkey, case_of(expression)):
            problems.append(f"{expression}: it no longer differs")
        elif f"\n| {topic} |" not in manual:
            problems.append(f"{expression}: the manual has no row '{topic}'")
    for problem in problems:
        print(f"FAIL {problem}")
    return not problems


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--norikv", type=Path, required=True)
    parser.add_argument("--seeds", type=int, default=300, help="the number of random scripts")
    parser.add_argument("--first-seed", type=int, default=0)
    options = parser.parse_args()
    cases = {text: case_of(text) for text in EXPRESSIONS}
    for seed in range(options.first_seed, options.first_seed + options.seeds):
        cases[f"seed {seed}"] = draw(seed)
    failures = 0
    with ExitStack() as stack:
        valkey = start_valkey(stack)
        norikv = Cluster(stack, options.norikv, nodes=1, groups=8).connect()
        is_manual_right = check_known_differences(norikv, valkey)
        for name, case in cases.items():
            start = time.monotonic()
            ours, theirs = run(norikv, case), run(valkey, case)
            # One more second allows for rounding.
            if found := differences(ours, theirs, time.monotonic() - start + 1):
                failures += 1
                print(f"FAIL {name}: {'; '.join(found)}")
                for command in case.commands:
                    print("   ", *command)
    print(f"{failures} of {len(cases)} scripts differ")
    return int(failures > 0 or not is_manual_right)


if __name__ == "__main__":
    sys.exit(main())
