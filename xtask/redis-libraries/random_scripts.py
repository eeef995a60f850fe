"""Draws a script and the keys that it finds, from a seed.

It avoids only differences that the manual lists: missing commands and functions, limits, sums of
INCRBYFLOAT with more than 16 digits, and the known differences in expressions.txt.
"""

from dataclasses import dataclass
from hashlib import sha1
from pathlib import Path
from random import Random

from resp import Command

#: All absolute expiry times in the future are after this one, and all relative ones before it.
FAR_SECONDS = 4_000_000_000
#: The commands whose replies may depend on the server's clock, and their units per second.
CLOCK_UNITS = {"TTL": 1, "PTTL": 1000, "EXPIRETIME": 1, "PEXPIRETIME": 1000}

_LINES = Path(__file__).with_name("expressions.txt").read_text().splitlines()
EXPRESSIONS = [line for line in _LINES if line and not line.startswith(("#", "|"))]
#: Pairs of a topic in the manual's table of differences, and an expression that shows it.
KNOWN_DIFFERENCES = [line[2:].split(" | ") for line in _LINES if line.startswith("|")]
VALUES = ["0", "1", "7", "-3", "100", "1.5", "007", " 1", "+1", "-0", "1e2", "", "word"]

# In a command, a word in lower case is replaced by one of these patterns...
PATTERNS = {
    "expiry": [
        "",
        "",
        "EX seconds",
        "PX millis",
        "EXAT at",
        "PXAT at_millis",
        "KEEPTTL",
        "PERSIST",
    ],
    "condition": ["", "", "", "NX", "XX", "IFEQ value", "GET", "condition condition"],
    "comparison": ["", "", "NX", "XX", "GT", "LT", "comparison comparison"],
    "keys": ["key", "key keys"],
    "pairs": ["key value", "key value pairs"],
}
# ...or by one of these Lua expressions. ARGV[1] is an undeclared key.
ARGUMENTS = {
    "key": ["KEYS[1]", "KEYS[1]", "KEYS[2]", "KEYS[3]", "ARGV[1]"],
    "value": [*map(repr, VALUES), "ARGV[2]", "read", "read", "10 / 2", "0.25", r"'\0\255'"],
    "integer": ["0", "1", "2", "5", "-1", "-2", "-100", "'3'", "8 / 2", "1.5", "'x'"],
    "fraction": ["0.5", "-1.25", "3", "'1e2'", "'x'", "'inf'", "'nan'"],
    "seconds": ["1000", "'2000'", "6000 / 2", "4000", "0", "-1", "'x'"],
    "millis": ["1000000", "2000499", "'2000500'", "3e6", "0", "-1", "0.5"],
    "at": [*(str(FAR_SECONDS + offset) for offset in (0, 1, 2)), "1", "0"],
    "at_millis": [*(str(FAR_SECONDS * 1000 + offset) for offset in (0, 1499, 1500)), "1", "-1"],
}
COMMANDS = [
    *(f"{name} key" for name in ("GET", "GETDEL", "STRLEN", "TYPE", "INCR", "DECR", "PERSIST")),
    *(f"{name} key value" for name in ("SET", "SETNX", "GETSET", "APPEND", "DELIFEQ")),
    *(f"{name} keys" for name in ("MGET", "DEL", "UNLINK", "EXISTS", "TOUCH")),
    "SET key value condition expiry",
    "SET key value expiry condition",
    "SETEX key seconds value",
    "PSETEX key millis value",
    "GETEX key expiry",
    "GETRANGE key integer integer",
    "SETRANGE key integer value",
    "INCRBY key integer",
    "DECRBY key integer",
    "MSET pairs",
    "MSETNX pairs",
    "RENAME key key",
    "RENAMENX key key",
    "EXPIRE key seconds comparison",
    "PEXPIRE key millis comparison",
    "EXPIREAT key at comparison",
    "PEXPIREAT key at_millis comparison",
    "ECHO value",
    "PING",
]


@dataclass
class Case:
    keys: list[str]
    commands: list[Command]


def draw(seed: int) -> Case:
    random = Random(seed)
    keys = [f"{seed}:{name}" for name in "abcd"]
    commands: list[Command] = []
    for key in random.sample(keys, random.randint(0, len(keys))):
        expiry = random.choice([[], ["PXAT", FAR_SECONDS * 1000 + random.randrange(2000)]])
        commands.append(["SET", key, random.choice(VALUES), *expiry])
    script = "\n".join(
        [
            "local replies, read = {}, ''",
            "local function add(...) replies[#replies + 1] = {...} end",
            *(_statement(random) for _ in range(random.randint(1, 8))),
            "return replies",
        ]
    )
    [name] = random.choices(["EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO"], [9, 9, 1, 1])
    source = script
    if "SHA" in name:
        source = sha1(script.encode()).hexdigest()
        if random.random() < 0.95:
            commands.append(["SCRIPT", "LOAD", script])
    run = [name, source, 3, *keys, random.choice(VALUES)]
    if random.random() < 0.2:
        commands += [["MULTI"], ["INCR", keys[0]], run, ["APPEND", keys[1], "!"], ["EXEC"]]
    else:
        commands.append(run)
    return Case(keys, commands)


def _statement(random: Random) -> str:
    def words(pattern: str) -> str:
        return ", ".join(_expand(random, pattern))

    command, key = _expand(random, random.choice(COMMANDS)), words("key")
    call = ", ".join(command)
    match random.randrange(20):
        case 0:
            return f"add({random.choice(EXPRESSIONS)})"
        case 1:
            return f"read = redis.call('GET', {key})"
        case 2:
            # Only one byte, since `tonumber` of digits before a NUL is a known difference.
            last_byte = f"(redis.call({words('GET key')}) or ''):sub(-1)"
            return f"redis.call('SET', {key}, (tonumber({last_byte}) or 0) + 1)"
        case 3:
            present, absent = _statement(random), _statement(random)
            return f"if redis.call('GET', {key}) then {present} else {absent} end"
        case 4:
            return f"for _ = 1, 2 do {_statement(random)} end"
        case 5:
            malformed = random.choice([command[:-1], [*command, "{}"], [*command, key]])
            return f"add(redis.pcall({', '.join(malformed)}))"
        case 6 | 7:
            name = random.choice(list(CLOCK_UNITS))
            return f"add('{name}', redis.call('{name}', {key}))"
        case 8:
            # Time is frozen, so these are exact.
            return (
                f"redis.call('PSETEX', {key}, {words('millis value')}) "
                f"add(redis.call('PTTL', {key}), redis.call('TTL', {key}))"
            )
        case 9:
            return (
                f"redis.call('SET', {key}, '{random.choice(VALUES)}', 'KEEPTTL') "
                f"add(redis.pcall('INCRBYFLOAT', {key}, {words('fraction')}))"
            )
        case 10:
            return f"do local ok, reply = pcall(redis.call, {call}) add(ok, type(reply)) end"
        case 11 | 12 | 13:
            return f"add(redis.call({call}))"
        case _:
            return f"add(redis.pcall({call}))"


def _expand(random: Random, pattern: str) -> list[str]:
    expressions = []
    for word in pattern.split():
        if word in PATTERNS:
            expressions += _expand(random, random.choice(PATTERNS[word]))
        else:
            expressions.append(random.choice(ARGUMENTS.get(word, [repr(word)])))
    return expressions
