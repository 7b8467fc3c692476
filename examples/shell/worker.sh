#!/bin/sh
# Takes jobs from a queue, one at a time, until SIGTERM or SIGINT.
# Needs curl 7.84 or later. ../README.md describes the environment.
set -u
: "${CLOG_CA_FILE:?}" "${CLOG_TOKEN_FILE:?}" "${CLOG_LOG:?}" "${CLOG_READER:?}"
urls=${CLOG_URLS:?}, # the first one is in use
reply=$(mktemp) || exit
trap 'rm -f "$reply"' EXIT

# handle FILE: your work goes here; return 0 if it is done. A job can come twice, so make it safe to repeat.
handle() {
  [ -s "$1" ] || { echo "the job is empty" >&2; return 1; }
  cat "$1"
}

die() { echo "$*" >&2; exit 1; }

# post PATH [JSON]: one try. Sets $status and $receipt, and leaves the body in $reply.
# Fails if the request is worth repeating, and moves on to the next member.
post() {
  answer=$(
    trap '' INT TERM # Ctrl-C must not end curl
    token=$(cat "$CLOG_TOKEN_FILE") || exit 100 # each time, so that you can replace it
    # As an argument, the token would show in ps.
    printf 'Authorization: Bearer %s\n' "$token" | curl -sS --proto =https -m 15 --cacert "$CLOG_CA_FILE" -H @- \
      -H 'Content-Type: application/json' -d "${2:-}" -o "$reply" -w '%{http_code} %header{clog-receipt}' \
      "${urls%%,*}/v1/logs/$CLOG_LOG/readers/$CLOG_READER/$1"
  )
  case $?:$answer in
    0:2* | 0:409*) status=${answer% *} receipt=${answer#* }; return 0 ;;
    0:408* | 0:429* | 0:5*) echo "${urls%%,*}: ${answer% *} $(cat "$reply")" >&2 ;;
    0:*) die "${urls%%,*}: ${answer% *} $(cat "$reply")" ;;
    1:* | 3:*) die "invalid URL '${urls%%,*}' in CLOG_URLS: expected https://HOST:PORT" ;;
    60:* | 77:*) die "${urls%%,*}: cannot verify the certificate" ;;
    100:*) die "cannot read the token" ;;
  esac
  urls=${urls#*,}${urls%%,*},
  sleep 1
  return 1
}

stopping=
trap 'stopping=yes' INT TERM
while [ -z "$stopping" ]; do
  post 'take?wait=2s' || continue # a short wait, because a stop lets it finish
  [ "$status" != 204 ] || continue
  [ "$status" = 200 ] || die "cannot take a job: $status $(cat "$reply")"
  if (trap '' INT TERM; handle "$reply"); then
    set -- "ok?receipt=$receipt"
  else
    set -- "retry?receipt=$receipt" "{\"reason\":\"exit status $?\"}"
  fi
  # Any member accepts the receipt. 409 means that the lease has ended, or that an earlier try got through.
  status=
  for _ in 1 2 3 4 5 6 7 8 9 10; do post "$@" && break; done
  [ "$status" = 204 ] || echo "the job's result was not confirmed, so it may come again" >&2
done
