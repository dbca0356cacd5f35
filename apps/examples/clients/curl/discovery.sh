#!/bin/sh
# Registers a service instance under a lease, and prints the instances as they come and go. Needs curl and jq.
set -eu

if [ $# -ne 4 ] || ! [ "$4" -gt 0 ] 2>/dev/null; then
  echo "usage: discovery http://HOST:PORT NAME ADDRESS TTL_SECONDS" >&2
  exit 2
fi
endpoint=${1%/} name=$2 address=$3 ttl=$4

# Keys and values are base64. A prefix is the range up to the prefix with its last byte incremented.
services='{key: "services/" | @base64, range_end: "services0" | @base64}'
format='def name: .key | @base64d | ltrimstr("services/"); def up: "up \(name) \(.value // "" | @base64d)";'

# call PATH JSON: sets $response to the response, or else to the error.
call() {
  response=$(curl --silent --show-error --fail-with-body --max-time 5 --data "$2" --url "$endpoint/v3/$1" 2>&1)
}

# query FILTER: applies a jq filter to the last response.
query() {
  printf '%s' "$response" | jq -r "$1"
}

fail() {
  printf '%s\n' "$1" >&2
  exit 1
}

# Removes the registration at once. If that fails, the lease expires by itself.
# shellcheck disable=SC2317 # The EXIT trap calls it.
clean_up() {
  for child in ${stream:-} ${printer:-} ${timer:-}; do
    kill "$child" 2>/dev/null || true
  done
  rm -rf "$directory"
  call lease/revoke "{\"ID\": \"$lease\"}" || true
}

call lease/grant "{\"TTL\": \"$ttl\"}" || fail "cannot register at $endpoint: $response"
lease=$(query .ID)
directory=$(mktemp -d)
trap clean_up EXIT
trap 'exit 0' INT TERM
request=$(jq -n --arg key "services/$name" --arg value "$address" --arg lease "$lease" \
  '{key: $key | @base64, value: $value | @base64, lease: $lease}')
call kv/put "$request" || fail "cannot register at $endpoint: $response"
printf 'registered %s\n' "$name"

# A named pipe instead of `curl | jq`, so that clean_up knows the ids of both processes.
mkfifo "$directory/events"
call kv/range "$(jq -n "$services")" || fail "watch failed: $response"
query "$format .kvs[]? | up"
request=$(query "{create_request: ($services + {start_revision: (.header.revision | tonumber + 1)})}")
curl --silent --no-buffer --data "$request" --url "$endpoint/v3/watch" >"$directory/events" &
stream=$!
jq -nr --unbuffered "$format"'
  inputs | if .error or .result.canceled then halt_error else .result.events[]? end
  | if .type == "DELETE" then "down \(.kv | name)" else .kv | up end' <"$directory/events" &
printer=$!

while kill -0 "$printer" 2>/dev/null; do
  call lease/keepalive "{\"ID\": \"$lease\"}" || fail "lease lost: $response"
  # The response for a lease that no longer exists has no TTL.
  pause=$(query '.result.TTL // 0 | tonumber / 3')
  [ "$pause" != 0 ] || fail "lease lost: revoked or expired"
  # Unlike a foreground sleep, `wait` lets a signal through at once.
  sleep "$pause" &
  timer=$!
  wait "$timer"
done
fail "watch failed: the stream ended"
