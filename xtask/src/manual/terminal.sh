# Read before each command. The terminal sets these variables:
#   $ROOT   the repository
#   $TARGET cargo's target directory
#   $OWN    a loopback address for this page alone, so that its fixed ports are free
#   $SAID   a file with the output of the page's latest command
#   $STATE  a file with the variables and aliases of the earlier commands
set -a
shopt -s expand_aliases
# A command that keeps running follows `exec env`. The final spaces let it be an alias.
alias exec='exec ' env='env '
. "$STATE"
trap '{ export -p; alias; } >"$STATE.new" && mv "$STATE.new" "$STATE"' EXIT

# Repeats a command until it succeeds. The terminal ends it if that takes too long.
eventually() {
    until "$@"; do sleep 0.1; done
}

# Makes a cluster of $1 nodes in the folder `cluster`, on the ports from 7000, and runs it.
run_cluster() {
    norikv init --nodes "$(seq -s , -f "$OWN:%g" 7000 $((6999 + $1)))" --groups 8 --out cluster || return
    for node in cluster/node-*; do
        norikv start --config "$node/norikv.toml" &
        echo $! >"${node#*/}.pid"
    done
    # The nodes get the signal too, and their ports are free only when they have ended.
    trap '' TERM
    wait
}

# Waits for that cluster, points `norikv` at it, and sets $HTTP to the first node's address.
ready() {
    NORIKV_DATA_DIR=cluster HTTP=$OWN:7000
    serves "$HTTP" && eventually norikv token list
}

# Runs the commands under "Connect" in docs/develop/http.md, to which the other pages for clients refer.
connect() {
    eval "$(sed -n "/^## Connect/,/^## /{ s/10.0.0.1/$OWN/; s/^[$] //p; }" "$ROOT/docs/develop/http.md")"
    test -n "$NORIKV_TOKEN" && eventually norikv scan any
}

# Kills this node of that cluster, and waits until it has ended.
kill_node() {
    local pid
    pid=$(cat "node-$1.pid")
    kill -9 "$pid" && eventually test ! -d "/proc/$pid"
}

# Succeeds if the cluster has a map, and no replica is left to move.
settled() {
    norikv cluster status | grep 'every replica is where it belongs'
}

# Succeeds if group $1 has the voters $2 and no learner.
voters() {
    norikv shard list | grep -E "^ $1 +[0-9]+ +$2 +- "
}

# Succeeds if the page's latest command printed each of the arguments.
said() {
    for text; do grep -F -- "$text" "$SAID" || return; done
}

# Succeeds if the key $1 has the value $2.
holds() {
    test "$(norikv get "$1")" = "$2"
}

# Succeeds if a node accepts this norikv.toml. Only the node at $HTTP is called, no address in the file.
accepts() {
    mkdir -p configured && cp "$1" configured/norikv.toml
    norikv doctor --data-dir configured --endpoint "$HTTP" | grep norikv.toml | tee /dev/stderr | grep -Eq 'toml +node 1 +- *$'
}

# The same for a part of a norikv.toml.
accepts_part() {
    printf '%s\n' 'cluster = "00000000000000ff"' 'node = 1' 'groups = 8' "http = \"$OWN:8001\"" "quic = \"$OWN:7001\"" |
        cat - "$1" >whole.toml && accepts whole.toml
}

# Waits until the node at this address is ready.
serves() {
    eventually curl --fail --silent "http://$1/readyz"
}

# Succeeds if the program $1 is the example $2 without its header.
is_example() {
    sed '1,/^$/d' "$2" | diff - "$1"
}

# Passes requests from $OWN:8080 on to the node with TLS and the token, as the server of a web page would.
run_proxy() {
    exec node -e 'const { HTTP, NORIKV_CA, NORIKV_TOKEN, OWN } = process.env;
        http.createServer((request, answer) => {
            const headers = { ...request.headers, authorization: `Bearer ${NORIKV_TOKEN}` };
            https.get(`https://${HTTP}${request.url}`, { headers, ca: fs.readFileSync(NORIKV_CA) },
                (got) => got.pipe(answer.writeHead(got.statusCode, got.headers)));
        }).listen(8080, OWN)'
}

# Prints a port that is free on 127.0.0.1.
free_port() {
    node -e 'const it = net.createServer().listen(0, "127.0.0.1", () => { console.log(`${it.address().port}`); it.close() })'
}
