#!/bin/bash
# Registers a service instance under a lease, and prints the instances as they come and go. Needs curl and jq.
set -euo pipefail

if [[ $# -ne 4 || ! $4 =~ ^[1-9][0-9]*$ ]]; then
  echo "usage: discovery http://HOST:PORT NAME ADDRESS TTL_SECONDS" >&2
  exit 2
fi
endpoint=${1%/} name=$2 address=$3 ttl=$4

# Keys and values are base64. A prefix is the range up to the prefix with its last byte incremented.
services=$(jq -n '{key: "services/" | @base64, range_end: "services0" | @base64}')
format='def name: .key | @base64d | ltrimstr("services/"); def up: "up \(name) \(.value // "" | @base64d)";'

# call PATH JSON: prints the response, or else the error.
call() {
  curl --silent --show-error --fail-with-body --max-time 5 --data "$2" --url "$endpoint/v3/$1" 2>&1
}

fail() {
  echo "$1" >&2
  exit 1
}

# Removes the registration at once. If that fails, the lease expires by itself.
# shellcheck disable=SC2317 # The EXIT trap calls it.
clean_up() {
  kill "${stream:-}" "${timer:-}" 2>/dev/null || true
  call lease/revoke "{\"ID\": \"$lease\"}" >/dev/null || true
}

response=$(call lease/grant "{\"TTL\": $ttl}") || fail "cannot register at $endpoint: $response"
lease=$(jq -r .ID <<<"$response")
trap clean_up EXIT
trap 'exit 0' INT TERM
request=$(jq -n --arg key "services/$name" --arg value "$address" --arg lease "$lease" \
  '{key: $key | @base64, value: $value | @base64, lease: $lease}')
response=$(call kv/put "$request") || fail "cannot register at $endpoint: $response"
echo "registered $name"

list=$(call kv/range "$services") || fail "watch failed: $list"
jq -r "$format .kvs[]? | up" <<<"$list"
revision=$(jq -r .header.revision <<<"$list")
request=$(jq --arg start $((revision + 1)) '{create_request: (. + {start_revision: $start})}' <<<"$services")
exec 3< <(exec curl --silent --no-buffer --data "$request" --url "$endpoint/v3/watch")
stream=$!
jq -nr --unbuffered "$format"'
  inputs | if .error or .result.canceled then halt_error else .result.events[]? end
  | if .type == "DELETE" then "down \(.kv | name)" else .kv | up end' <&3 &
printer=$!

while kill -0 "$printer" 2>/dev/null; do
  response=$(call lease/keepalive "{\"ID\": \"$lease\"}") || fail "lease lost: $response"
  # The response for a lease that no longer exists has no TTL.
  jq -e .result.TTL <<<"$response" >/dev/null || fail "lease lost: revoked or expired"
  # Unlike a foreground sleep, `wait` lets a signal through at once.
  sleep "$(jq -n "$ttl / 3")" &
  timer=$!
  wait "$timer"
done
fail "watch failed: the stream ended"
