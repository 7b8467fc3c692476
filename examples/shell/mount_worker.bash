#!/bin/bash
# Takes jobs from a queue on the mount, one at a time, until SIGTERM or SIGINT, and runs COMMAND with each on stdin.
# READER is the reader's folder. In a long job, COMMAND restarts the timeout with `touch /dev/stdin`.
#
# usage: mount_worker.bash READER COMMAND...
take=$1/take stopping=
shift
errors=$(mktemp) || exit
trap 'rm "$errors"' EXIT
trap 'stopping=yes' INT TERM

work() {
  "$@" 2> "$errors"
  local status=$?
  cat "$errors" >&2
  if [ "$status" = 0 ]; then
    echo ok >&0
  elif [ "$stopping" ]; then
    echo release >&0
  else
    echo "retry later status $status: $(tail -n 1 "$errors" | head -c 200)" >&0
  fi
  return 0  # ok is refused if the handler has given its own answer
}

until [ "$stopping" ]; do
  # The test of /dev/stdin waits for a job without reading it, so COMMAND starts only when there is one.
  # The signal may come while take is being opened.
  { [ ! "$stopping" ] && [ -f /dev/stdin ] && work "$@"; } <> "$take" || [ "$stopping" ] || sleep 1
done
