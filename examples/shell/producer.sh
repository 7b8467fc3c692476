#!/bin/sh
# Appends each line of stdin as one record, and prints "ID OFFSET". The line's first word is its id.
# Needs curl 7.84 or later. ../README.md describes the environment.
set -u
: "${CLOG_CA_FILE:?}" "${CLOG_TOKEN_FILE:?}" "${CLOG_LOG:?}"
urls=${CLOG_URLS:?}, # the first one is in use
export LC_ALL=C      # a line may have any bytes
files=$(mktemp -d) || exit
trap 'rm -rf "$files"' EXIT

die() { echo "$*" >&2; exit 1; }

# deny MESSAGE: ends the program. It tries once more, since the token may just have been replaced, and longer if it
# has worked.
patience=1
deny() { echo "$*" >&2; [ $((patience -= 1)) -ge 0 ] || exit 1; }

# append ID: sends $files/line to the members in turn. The id makes that safe, even if an earlier try was committed.
# Prints the offset, and the URLs with the one that answered in front.
append() {
  deadline=$(($(date +%s) + 120)) # well inside the five minutes for which the cluster remembers an id
  while [ "$(date +%s)" -lt $deadline ]; do
    answer=$(
      token=$(cat "$CLOG_TOKEN_FILE") || exit 100 # each time, so that you can replace it
      # As an argument, the token would show in ps.
      printf 'Authorization: Bearer %s\n' "$token" | curl -sS --proto =https -m 15 --cacert "$CLOG_CA_FILE" -H @- \
        -H "Idempotency-Key: $1" -H 'Content-Type: application/octet-stream' --data-binary "@$files/line" \
        -o "$files/reply" -w '%{http_code} %header{clog-id-window}' "${urls%%,*}/v1/logs/$CLOG_LOG/records"
    )
    case $?:$answer in
      0:201*)
        [ -n "${answer#* }" ] || echo "WARNING: ids are off in this cluster, so a retry can duplicate '$1'" >&2
        echo "$(sed 's/.*"offset":\([0-9]*\).*/\1/' "$files/reply") $urls"
        return
        ;;
      0:408* | 0:429* | 0:5*) echo "${urls%%,*}: ${answer% *} $(cat "$files/reply")" >&2 ;;
      0:401*) deny "cannot append '$1': 401 $(cat "$files/reply")" ;;
      0:*) die "cannot append '$1': ${answer% *} $(cat "$files/reply")" ;;
      1:* | 3:*) die "invalid URL '${urls%%,*}' in CLOG_URLS: expected https://HOST:PORT" ;;
      60:* | 77:*) deny "${urls%%,*}: cannot verify the certificate" ;;
      100:*) deny "cannot read the token" ;;
    esac
    urls=${urls#*,}${urls%%,*},
    sleep 1
  done
  die "gave up on '$1' after two minutes; it may or may not be in the log"
}

# next_line: copies one line of stdin to $files/line, and fails at the end. The shell's own read drops NUL bytes.
if sed --version 2>/dev/null | grep -q '(GNU sed)'; then
  next_line() {
    { sed -u q <&3 >"$files/line" & } 3<&0 # in the background, so that a signal ends the wait
    reader=$!
    wait $reader || die "cannot read the input"
    reader=
    [ -s "$files/line" ] || return
    [ "$(wc -l <"$files/line")" = 1 ] || echo >>"$files/line"
  }
else
  next_line() { { IFS= read -r line || [ -n "$line" ]; } && { printf '%s\n' "$line" >"$files/line" || exit; }; }
fi

quit() { [ -z "$reader" ] || kill "$reader" 2>/dev/null; exit 0; }

stopping='' reader='' bom=$(printf '\357\273\277') space=$(printf ' \t\r')
trap quit INT TERM
while [ -z "$stopping" ] && next_line; do
  trap 'stopping=yes' INT TERM # finish this record first
  id=$(trap '' INT TERM; sed "s/^$bom//; s/[$space].*//; /[^A-Za-z0-9_.:-]/d" "$files/line")
  [ -n "$id" ] || die "invalid line: expected an id of letters, digits and _.:- as its first word"
  result=$(trap '' INT TERM; append "$id") || exit # Ctrl-C must not end curl
  urls=${result#* } patience=10
  echo "$id ${result%% *}"
  trap quit INT TERM
done
