#!/bin/sh
# Adds the user root, and the user relay if RELAY_PASSWORD is set, and enables authentication. Keeps existing users.
# The arguments are the controller's command. It runs meanwhile, because it may have to replace pods to get a quorum.
trap 'exit 143' TERM
for password in "$ETCDCTL_PASSWORD" "${RELAY_PASSWORD-unused}"; do
  case $password in
  '' | *[[:cntrl:]]*)
    echo "a password in the secret is empty, or has a line end or another control character" >&2
    exit 1
    ;;
  esac
done

# add_user NAME PASSWORD
add_user() {
  troupectl user get "$1" >/dev/null 2>&1 || printf '%s\n' "$2" | troupectl user add "$1" --interactive=false
}

add_relay_user() {
  [ -n "$RELAY_PASSWORD" ] || return 0
  add_user relay "$RELAY_PASSWORD" || return
  troupectl user get relay | grep -q '^Roles: [^ ]' && return
  troupectl role get relay >/dev/null 2>&1 || troupectl role add relay
  troupectl role grant-permission relay read '' --prefix && troupectl user grant-role relay relay
}

"$@" &
until add_user root "$ETCDCTL_PASSWORD" && add_relay_user && troupectl auth enable; do
  sleep 2
done
