#!/usr/bin/env bash
# The disk space of a node in a cluster of three: during an import, while it joins, and as a cache.
#   host-native/norikv-bench/space.sh target/release/norikv [MIB] [GROUPS] [TTL_SECONDS]
set -euo pipefail
norikv=$1 mib=${2:-1000} groups=${3:-64} ttl=${4:-100}
folder=$(mktemp -d) dev=
trap 'stop; rm -rf "$folder"' EXIT
store=$folder/data/node-3/store

start() {
    : >"$folder/out"
    "$norikv" dev --groups "$groups" --data-dir "$folder/data" --output json >"$folder/out" &
    dev=$!
}
stop() { if [ -n "$dev" ]; then kill "$dev"; wait "$dev" || true; dev=; fi; }
ready() { until grep -q '"ready":true' "$folder/out"; do kill -0 "$dev"; sleep 0.1; done; }
# A file may vanish while du counts.
size() { du -sm "$1" 2>/dev/null | cut -f1 || true; }
sizes() { echo "$(size "$store/data") MiB of tables and $(size "$store/log") MiB of log"; }

# Runs a command, and sets `peak` to the largest size of the store meanwhile.
measure() {
    "$@" &
    local command=$! now
    peak=0
    while kill -0 "$command" 2>/dev/null; do
        now=$(size "$store")
        peak=$((${now:-0} > peak ? now : peak))
        sleep 0.2
    done
    wait "$command"
}

# Prints $2 KiB of records with the prefix $1. Their values have 4 KiB, and do not compress.
records() { head -c $(($2 * 768)) /dev/urandom | base64 -w 4096 | nl -w1 | sed "s/^/$1:/"; }
import() { "$norikv" --data-dir "$folder/data" import - --format tsv --in-flight 8 "$@" >/dev/null; }
load() { records key $((mib * 1024)) | import; sleep 30; }
join() { ready; sleep 10; }
cache() {
    SECONDS=0
    for second in $(seq "$ttl"); do
        records "$1:$second" $((mib * 1024 / ttl))
        while [ "$SECONDS" -lt "$second" ]; do sleep 0.1; done
    done | import --ttl "${ttl}s"
}

start; ready
measure load
echo "import of $mib MiB: at most $peak MiB, then $(sizes)"

stop; rm -r "$store"; start
measure join
echo "join: at most $peak MiB, then $(sizes)"

stop; rm -r "$folder/data"; start; ready
for lifetime in 1 2 3; do
    begin=$SECONDS
    measure cache "$lifetime"
    echo "cache, $mib MiB in $((SECONDS - begin)) s with a TTL of $ttl s: at most $peak MiB, then $(sizes)"
done
sleep $((ttl + 60))
echo "a minute after the last key expired: $(sizes)"
