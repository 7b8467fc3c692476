#!/bin/sh
# Takes jobs from a queue, one at a time, until SIGTERM or SIGINT.
# Needs curl 7.84 or later. ../README.md describes the environment.
set -u
: "${CLOG_CA_FILE:?}" "${CLOG_TOKEN_FILE:?}" "${CLOG_LOG:?}" "${CLOG_READER:?}"
urls=${CLOG_URLS:?}, # the first one is in use
limit=3600           # seconds; a handler that takes longer has failed
files=$(mktemp -d) || exit
trap 'rm -rf "$files"' EXIT

# handle FILE: your work goes here; return 0 if it is done. A job can come twice, so make it safe to repeat.
handle() {
  [ -s "$1" ] || { echo "the job is empty" >&2; return 1; }
  cat "$1"
}

die() { echo "$*" >&2; exit 1; }

# deny MESSAGE: ends the program. It tries once more, since the token may just have been replaced, and longer if it
# has worked.
patience=1
deny() { echo "$*" >&2; [ $((patience -= 1)) -ge 0 ] || exit 1; sleep 0.5; }

# post SECONDS PATH [JSON]: one try. Sets $status and $taken, the receipt, and leaves the body in $files/reply.
# Fails if the request is worth repeating, and moves on to the next member.
post() {
  answer=$(
    trap '' INT TERM # Ctrl-C must not end curl
    token=$(cat "$CLOG_TOKEN_FILE") || exit 100 # each time, so that you can replace it
    # As an argument, the token would show in ps.
    printf 'Authorization: Bearer %s\n' "$token" | curl -sS --proto =https -m "$1" --cacert "$CLOG_CA_FILE" -H @- \
      -H 'Content-Type: application/json' -d "${3:-}" -o "$files/reply" -w '%{http_code} %header{clog-receipt}' \
      "${urls%%,*}/v1/logs/$CLOG_LOG/readers/$CLOG_READER/$2"
  )
  case $?:$answer in
    0:2* | 0:409*) status=${answer% *} taken=${answer#* } patience=20; return 0 ;;
    0:408* | 0:429* | 0:5*) echo "${urls%%,*}: ${answer% *} $(cat "$files/reply")" >&2 ;;
    0:401*) deny "${urls%%,*}: 401 $(cat "$files/reply")" ;;
    0:*) die "${urls%%,*}: ${answer% *} $(cat "$files/reply")" ;;
    1:* | 3:*) die "invalid URL '${urls%%,*}' in CLOG_URLS: expected https://HOST:PORT" ;;
    60:* | 77:*) deny "${urls%%,*}: cannot verify the certificate" ;;
    100:*) deny "cannot read the token" ;;
  esac
  urls=${urls#*,}${urls%%,*},
  return 1
}

# say WORD [JSON]: sends the receipt to the members in turn. The job's lease is at the member that answered last, and
# outlasts that member by only 3 s. So the first round leaves a silent member after a second.
say() {
  first=$urls seconds=1 deadline=$(($(date +%s) + 120)) status=
  until post $seconds "$1?receipt=$receipt" "${2:-}"; do
    [ "$1" != working ] || runs || return
    [ "$1" = working ] || [ -z "$stopping" ] || [ "$(date +%s)" -lt $deadline ] || return
    [ "$urls" != "$first" ] || { sleep 0.5; seconds=2; } # for a slow link
  done
}

runs() { [ ! -s "$files/exit" ] && kill -0 "$handler" 2>/dev/null; }

# run: calls the handler, and renews the job's lease meanwhile. Sets $reason if the handler has failed.
run() {
  mv "$files/reply" "$files/job" && : >"$files/exit" && : >"$files/nap" || exit
  (trap '' INT TERM; (handle "$files/job"); echo $? >"$files/exit"; kill "$(cat "$files/nap")" 2>/dev/null) &
  handler=$! end=$(($(date +%s) + limit))
  while runs; do
    sleep 0.5 &
    echo $! >"$files/nap" # the handler's end cuts it short
    ! runs || wait $! 2>/dev/null
    : >"$files/nap"
    runs || break
    [ "$(date +%s)" -le $end ] || { kill -KILL $handler; reason="the handler did not finish within $limit s"; return; }
    say working
  done
  read -r code <"$files/exit"
  [ "$code" = 0 ] || reason="exit status $code"
}

stopping=
trap 'stopping=yes' INT TERM
while [ -z "$stopping" ]; do
  post 15 'take?wait=2s' || { sleep 1; continue; } # a short wait, because a stop lets it finish
  [ "$status" != 204 ] || continue
  [ "$status" = 200 ] || die "cannot take a job: $status $(cat "$files/reply")"
  receipt=$taken reason=
  run
  if [ -z "$reason" ]; then say ok; else say retry "{\"reason\":\"$reason\"}"; fi
  # 409 means that the lease has ended, or that an earlier try got through.
  [ "$status" = 204 ] || echo "the job's result was not confirmed, so it may come again" >&2
done
