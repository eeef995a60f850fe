#!/usr/bin/env bash
# Sends the requests of every protocol to a `norikv dev` cluster, so that a profile covers them. Fails if one fails.
#   NORIKV_ENDPOINTS=… NORIKV_DATA_DIR=… REDIS_PORT=… host-native/norikv-bench/train.sh NORIKV
set -euo pipefail
norikv=$1
directory=$(mktemp -d)
trap 'jobs -p | xargs -r kill; rm -rf "$directory"' EXIT
value=$(printf '%0256d' 1)

# Sends requests for the URL patterns of curl, CLIENTS at a time.
requests() {
    curl --no-progress-meter --fail --fail-early --noproxy '*' --cacert "$NORIKV_DATA_DIR/authority/ca.crt" \
        --parallel --parallel-max "${CLIENTS:-64}" "$@"
}

# A connection for each client, as HTTP/1.1 needs.
http() { requests --http1.1 --parallel-immediate "$@" >/dev/null; }

# Protobuf, as hexadecimal text. A field has less than 16 KiB, and a number is below 128.
number() { printf '%02x%02x' $(($1 << 3)) "$2"; }
message() {
    local length=$((${#2} / 2))
    if ((length < 128)); then
        printf '%02x%02x%s' $(($1 << 3 | 2)) "$length" "$2"
    else
        printf '%02x%02x%02x%s' $(($1 << 3 | 2)) $((length & 127 | 128)) $((length >> 7)) "$2"
    fi
}
text() { message "$1" "$(printf %s "$2" | od -An -v -tx1 | tr -d ' \n')"; }

# Writes the body of a gRPC request with these messages.
body() {
    local message
    printf %b "$(for message; do printf '00%08x%s' $((${#message} / 2)) "$message"; done | sed 's/../\\x&/g')"
}

# Calls METHOD COUNT times with these messages, over TLS and HTTP/2.
grpc() {
    local method=$1 count=$2
    body "${@:3}" >"$directory/body"
    requests --http2 -H 'content-type: application/grpc' --data-binary "@$directory/body" \
        --dump-header "$directory/headers" "https://$node/$method?[1-$count]" >/dev/null
    if grep -a -A1 -m1 '^grpc-status: [^0]' "$directory/headers" >&2; then return 1; fi
}

native() {
    local key=grpc:$port:$1 put get operations=()
    put=$(text 1 "$key")$(text 2 "$value")
    get=$(text 1 "$key")
    grpc norikv.v1.Kv/Put 200 "$put"
    grpc norikv.v1.Kv/Get 400 "$get"
    grpc norikv.v1.Kv/Scan 50 "$(text 1 grpc:)$(number 3 10)"
    put=$(number 1 1)$(message 3 "$put") get=$(number 1 2)$(message 4 "$get")
    for _ in {1..50}; do operations+=("$put" "$get"); done
    CLIENTS=4 grpc norikv.v1.Kv/Stream 8 "${operations[@]}"
}

etcd() {
    local key=etcd/$port/$1 put get exists
    put=$(text 1 "$key")$(text 2 "$value")
    get=$(text 1 "$key")
    exists=$(number 1 1)$(number 2 2)$(text 3 "$key")$(number 6 0)
    grpc etcdserverpb.KV/Put 400 "$put"
    # As Kubernetes updates an object.
    grpc etcdserverpb.KV/Txn 200 "$(message 1 "$exists")$(message 2 "$(message 2 "$put")")$(message 3 "$(message 1 "$get")")"
    grpc etcdserverpb.KV/Range 600 "$get"
    grpc etcdserverpb.KV/Range 50 "$(text 1 etcd/)$(text 2 etcd0)$(number 3 20)"
}

# Watches the keys of `etcd` until it is stopped.
watch() {
    body "$(message 1 "$(text 1 etcd/)$(text 2 etcd0)")" >"$directory/watch"
    exec curl --silent --noproxy '*' --http2-prior-knowledge -H 'content-type: application/grpc' \
        --data-binary "@$directory/watch" "http://$node/etcdserverpb.Watch/Watch" >/dev/null
}

# Sends pipelines of LENGTH commands. Each command has a reply of one line, but GET has two.
redis() {
    local length=$1 round command line reply
    exec 3<>"/dev/tcp/127.0.0.1/$REDIS_PORT"
    for ((round = 0; round < 2000 / length; round++)); do
        for command in "SET redis:$round:%d $value" "GET redis:$round:%d" "INCR count:%d"; do
            # The shell's own printf would write each command by itself.
            env printf "$command\r\n" $(seq "$length") >&3
            for ((line = 0; line < length; line++)); do
                read -r reply <&3
                if [[ $reply == \$* ]]; then read -r reply <&3; fi
                if [[ $reply == -* ]]; then echo "$reply" >&2 && return 1; fi
            done
        done
    done
}

for node in ${NORIKV_ENDPOINTS//,/ }; do
    node=${node#http://} port=${node##*:}
    for scheme in http https; do
        http -X PUT -d "$value" "$scheme://$node/kv/$scheme:$port:[10000-19999]"
        http "$scheme://$node/kv/$scheme:$port:[10000-19999]"
        http "$scheme://$node/kv?limit=10&cursor=$scheme:$port:[1000-1499]"
    done
    watch &
    for key in {1..10}; do
        native "$key"
        etcd "$key"
    done
    # A lone client takes other paths than a batch.
    CLIENTS=1 native lone
    CLIENTS=1 etcd lone
    kill $!
    wait $! || true
done
redis 2
redis 16
"$norikv" export --native-only >"$directory/keys.tsv"
"$norikv" import "$directory/keys.tsv" --format tsv >&2
