#!/usr/bin/env bash
# What a count costs three nodes in memory, and what a deletion by prefix costs other clients.
#   host-native/norikv-bench/ranges.sh target/release/norikv [KEYS] [BASELINE_SECONDS]
set -euo pipefail
norikv=$1 keys=${2:-1000000} baseline=${3:-10}
folder=$(mktemp -d)
trap 'jobs -p | xargs -r kill; wait; rm -rf "$folder"' EXIT
export LC_ALL=C TIMEFORMAT='  in %1R s'

# The field $2 that `norikv dev` has printed for node $1.
field() { sed -n "s/.*\"$2\":\"\?\([^\",}]*\).*/\1/p" "$folder/out" | sed -n "$1p"; }
run() { "$norikv" --data-dir "$folder/data" --endpoint "$(field 1 http)" "$@"; }

# The field $1 of each node's /proc status, in MiB.
memory() {
    for node in 1 2 3; do
        awk -v name="$1:" '$1 == name { printf " %d", $2 / 1024 }' "/proc/$(field $node pid)/status"
    done
}

# Runs a command while one client of each node puts and another gets, one request at a time.
# Their statuses and latencies go to files that begin with $1.
observe() {
    local name=$1 clients=() url
    local curl=(stdbuf -oL curl --silent --noproxy '*' -o /dev/null -w '%{http_code} %{time_total}\n')
    for node in 1 2 3; do
        url="$(field $node http)/kv/other:[1-1000000]"
        "${curl[@]}" -X PUT -d value "$url" >"$folder/$name.put.$node" &
        clients+=($!)
        "${curl[@]}" "$url" >"$folder/$name.get.$node" &
        clients+=($!)
    done
    "${@:2}"
    kill "${clients[@]}"
    wait "${clients[@]}" 2>/dev/null || true
}

# The p99 in ms, the requests and the failures in the files that begin with $1.
summary() {
    sort -k2,2n "$folder/$1".* | awk '{ ms[NR] = $2 * 1000; failed += $1 != 200 && $1 != 404 }
        END { print ms[int((NR * 99 + 99) / 100)], NR, failed }'
}

"$norikv" dev --data-dir "$folder/data" --output json >"$folder/out" &
until grep -qs '"ready":true' "$folder/out"; do kill -0 $!; sleep 0.1; done
# The values have 256 B.
awk -v keys="$keys" 'BEGIN { for (n = 0; n < keys; n++) printf "bulk:%09d\t%0256d\n", n, n }' >"$folder/keys"
run import "$folder/keys" --format tsv
# Flushes and compactions of the import would otherwise slow the baseline.
run compact >/dev/null

echo "resident MiB before the count:$(memory VmRSS)"
# This resets the peak.
for node in 1 2 3; do echo 5 >"/proc/$(field $node pid)/clear_refs"; done
time run scan bulk: --count
echo "resident MiB after the count:$(memory VmRSS); at the peak:$(memory VmHWM)"

observe without sleep "$baseline"
time observe during run del --prefix bulk:
for kind in put get; do
    echo "$kind $(summary without.$kind) $(summary during.$kind)" | awk '{
        printf "%s: p99 %.1f ms without the deletion, %.1f ms during it, factor %.2f", $1, $2, $5, $5 / $2
        printf " (%d and %d requests, %d failed)\n", $3, $6, $4 + $7 }'
done
