#!/usr/bin/env bash
# The disk space of one node of three: during a bulk load and a join, or as a cache.
#   host-native/norikv-bench/space.sh target/release/norikv load|cache [MIB] [TTL_SECONDS]
set -euo pipefail
norikv=$1 workload=$2 mib=${3:-1000} ttl=${4:-250}
folder=$(mktemp -d)
trap 'jobs -p | xargs -r kill; wait; rm -rf "$folder"' EXIT
node=$folder/data/node-3

# The field $2 that `norikv dev` has printed for node $1.
field() { sed -n "s/.*\"$2\":\"\?\([^\",}]*\).*/\1/p" "$folder/out" | sed -n "$1p"; }
# A file may vanish while du counts.
size() { du -sm "$node/store/$1" 2>/dev/null | cut -f1 || true; }
sizes() { echo "$(size data) MiB of tables and $(size log) MiB of log"; }

# Runs a command, and prints the largest size of the store meanwhile.
measure() {
    "$@" &
    local command=$! begin=$SECONDS peak=0 now
    while kill -0 "$command" 2>/dev/null; do
        now=$(size .)
        peak=$((${now:-0} > peak ? now : peak))
        sleep 0.2
    done
    wait "$command"
    echo "$*: $((SECONDS - begin)) s, at most $peak MiB, then $(sizes)"
}

# Puts $2 values of 128 KiB that do not compress, with the prefix $1 and the query $3.
put() {
    curl --no-progress-meter --fail --retry 5 --noproxy '*' --parallel --parallel-max 8 \
        --upload-file "$folder/value" "$(field 1 http)/kv/$1:[1-$2]?$3" >/dev/null
}
load() { put key $((mib * 8)) ""; sleep 30; }
rejoin() {
    until curl --silent --fail --noproxy '*' "$(field 3 http)/readyz" >/dev/null; do kill -0 "$1"; sleep 1; done
    sleep 10
}
# Puts MIB in one TTL, at a steady rate.
lifetime() {
    SECONDS=0
    for second in $(seq "$ttl"); do
        put "$1:$second" $((mib * 8 / ttl)) "ttl=${ttl}s"
        while [ "$SECONDS" -lt "$second" ]; do sleep 0.1; done
    done
}

head -c 131072 /dev/urandom >"$folder/value"
"$norikv" dev --groups 64 --data-dir "$folder/data" --output json >"$folder/out" &
until grep -qs '"ready":true' "$folder/out"; do kill -0 $!; sleep 0.1; done

case $workload in
load)
    measure load
    kill -9 "$(field 3 pid)"
    sleep 1
    rm -r "$node/store"
    "$norikv" start --config "$node/norikv.toml" >/dev/null 2>&1 &
    measure rejoin $!
    ;;
cache)
    measure lifetime 1
    measure lifetime 2
    sleep $((ttl + 60))
    echo "a minute after the last key expired: $(sizes)"
    ;;
*) echo "the workload is load or cache, not $workload" >&2; exit 2 ;;
esac
