#!/usr/bin/env bash
# Builds `norikv` with link-time and profile-guided optimisation, and prints the binary's path.
#   host-native/norikv-bench/optimize.sh [COMMAND...]
# COMMAND adds a load of your own to the profile. It finds the cluster in NORIKV_ENDPOINTS and REDIS_PORT.
set -euo pipefail
cd "$(dirname "$0")/../.."
folder=$(mktemp -d)
trap 'jobs -p | xargs -r kill; wait; rm -rf "$folder"' EXIT

rustup component add llvm-tools >&2
host=$(rustc --print host-tuple)
profdata=$(rustc --print target-libdir)/../bin/llvm-profdata
norikv=${CARGO_TARGET_DIR:-$PWD/target}/$host/production/norikv

# With `--target`, the flags do not reach build scripts and macros.
build() { RUSTFLAGS="${RUSTFLAGS:-} $1" cargo build --locked --profile production --target "$host" -p norikv-server; }

# The flag names no folder, so the next run finds the dependencies built.
build -Cprofile-generate
export REDIS_PORT=${REDIS_PORT:-16379} NORIKV_DATA_DIR=$folder/data
LLVM_PROFILE_FILE=$folder/profiles/%p.profraw \
    "$norikv" dev --groups 64 --redis "$REDIS_PORT" --output json >"$folder/out" &
cluster=$!
until grep -qs '"ready":true' "$folder/out"; do kill -0 $cluster; sleep 0.1; done
NORIKV_ENDPOINTS=$(sed -n 's/.*"http":"\([^"]*\)".*/\1/p' "$folder/out" | paste -sd,)
export NORIKV_ENDPOINTS
host-native/norikv-bench/train.sh "$norikv"
if (($# > 0)); then "$@" >&2; fi
# A process writes its profile when it exits.
kill $cluster
wait $cluster || true

"$profdata" merge -o "$folder/merged.profdata" "$folder/profiles"
build "-Cprofile-use=$folder/merged.profdata"
echo "$norikv"
