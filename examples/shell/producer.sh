#!/bin/sh
# Appends each line of stdin as one record, and prints "ID OFFSET". The line's first word is its id.
# Needs curl 7.84 or later. ../README.md describes the environment.
set -u
: "${CLOG_CA_FILE:?}" "${CLOG_TOKEN_FILE:?}" "${CLOG_LOG:?}"
urls=${CLOG_URLS:?}, # the first one is in use
reply=$(mktemp) || exit
trap 'rm -f "$reply"' EXIT

die() { echo "$*" >&2; exit 1; }

# append ID LINE: tries the members in turn. The id makes that safe, even if an earlier try was committed.
# Prints the offset, and the URLs with the one that answered in front.
append() {
  deadline=$(($(date +%s) + 120)) # well inside the five minutes for which the cluster remembers an id
  while [ "$(date +%s)" -lt $deadline ]; do
    token=$(cat "$CLOG_TOKEN_FILE") || exit # each time, so that you can replace it
    # As an argument, the token would show in ps.
    answer=$(printf '%s\n' "$2" | curl -sS --proto =https -m 15 --cacert "$CLOG_CA_FILE" -H @/dev/fd/3 \
      -H "Idempotency-Key: $1" -H 'Content-Type: application/octet-stream' --data-binary @- \
      -o "$reply" -w '%{http_code} %header{clog-id-window}' "${urls%%,*}/v1/logs/$CLOG_LOG/records" 3<<END
Authorization: Bearer $token
END
    )
    case $?:$answer in
      0:201*)
        [ -n "${answer#* }" ] || echo "WARNING: ids are off in this cluster, so a retry can duplicate '$1'" >&2
        echo "$(sed 's/.*"offset":\([0-9]*\).*/\1/' "$reply") $urls"
        return
        ;;
      0:408* | 0:429* | 0:5*) echo "${urls%%,*}: ${answer% *} $(cat "$reply")" >&2 ;;
      0:*) die "cannot append '$1': ${answer% *} $(cat "$reply")" ;;
      1:* | 3:*) die "invalid URL '${urls%%,*}' in CLOG_URLS: expected https://HOST:PORT" ;;
      60:* | 77:*) die "${urls%%,*}: cannot verify the certificate" ;;
    esac
    urls=${urls#*,}${urls%%,*},
    sleep 1
  done
  die "gave up on '$1' after two minutes; it may or may not be in the log"
}

stopping=
trap 'exit 0' INT TERM
while [ -z "$stopping" ] && { IFS= read -r line || [ -n "$line" ]; }; do
  trap 'stopping=yes' INT TERM # finish this record first
  id=${line%% *}
  case $id in
    '' | *[!A-Za-z0-9_.:-]*) die "invalid line: expected an id of letters, digits and _.:- as its first word" ;;
  esac
  result=$(trap '' INT TERM; append "$id" "$line") || exit # Ctrl-C must not end curl
  urls=${result#* }
  echo "$id ${result%% *}"
  trap 'exit 0' INT TERM
done
