#!/bin/sh
# Replaces the data on the volume of the stopped pod MEMBER. The arguments are a restore command of troupectl. Only the
# FOUNDERS are restored; the controller adds the other pods again. EXPECTED is how the first member's summary ended.
# The exit status 75 means that it failed before it changed the data.
set -eu
volume=${VOLUME:-/var/lib/troupe}

rm -rf "$volume/data.restored"
case ,$FOUNDERS in
*",$MEMBER="*)
  summary=$(troupectl "$@" --data-dir="$volume/data.restored" --name="$MEMBER" \
    --initial-advertise-peer-urls="$PEER_URL" --initial-cluster="$FOUNDERS") || exit 75
  echo "$summary"
  if ! echo "$summary" | grep -q "${EXPECTED-}\$"; then
    echo "the first member got the data $EXPECTED, but $MEMBER other data: use --revision or an absolute --time" >&2
    exit 75
  fi
  troupectl statefulset replace-data "$volume/data" "$volume/data.restored"
  ;;
*) troupectl statefulset replace-data "$volume/data" ;;
esac
