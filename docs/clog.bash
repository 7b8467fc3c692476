# bash completion for clog and clogd: commands, their second words and their options; the names of logs, readers,
# topics, groups, members and tokens; files and folders for all else.

# _clog_words COMMAND SECOND: prints what may follow these words, which may be empty.
_clog_words() {
  local words
  case $1/$2 in
    # begin words: made by docs/commands.py
    /) words='append read tail key mount bench log trim retain reader queue topic group status report member transfer compression ids cluster token acl cert backup restore spool history verify recover help version --server --tls --token-file --log --quiet --version' ;;
    help/) words='append read tail key mount bench log trim retain reader queue topic group status report member transfer compression ids cluster token acl cert backup restore spool history verify recover help version options' ;;
    append/*) words='--lines --split --end-lines --wait --null --key --header --time --due --id --at --json --server --tls --token-file --quiet' ;;
    read/*) words='--merge --since --until --kept --history --life -n --written -f --follow --where --label --offsets --json --text --reader --exec --jobs --attempts --dead-letter --server --tls --token-file --quiet' ;;
    tail/*) words='-n --records --from -f --follow --where --label --offsets --json --text --merge --server --tls --token-file --quiet' ;;
    key/) words='get list locks put remove rename unlock lock --server --tls --token-file' ;;
    key/lock) words='-s --shared --once -n --nonblock -w --timeout -E --conflict-exit-code --wait-all --server --tls --token-file' ;;
    key/*) words='--stale --with-version --print-tag --json --text --long --null --append --if-version --if-absent --if-present --no-replace --pid --server --tls --token-file --quiet' ;;
    mount/*) words='--allow-other --owner --mode --guard --read-only --fsname --check --wait --append-timeout --long-lines --inotify --spool --spool-size --metrics --stale-keys --server --tls --token-file --quiet' ;;
    bench/*) words='--records --seconds --size --outstanding --connections --rate --read --progress --json --server --tls --token-file --quiet' ;;
    log/) words='list create compact remove --server --tls --token-file' ;;
    log/*) words='--json --compact --expire-keys --partial --force --server --tls --token-file --quiet' ;;
    trim/*) words='--all --server --tls --token-file --quiet' ;;
    retain/*) words='--bytes --age --cap --change --all --whole-parts --compact --expire-keys --append-time --server --tls --token-file --quiet' ;;
    reader/) words='list create move keep delivery holders failing waiting wake skip redrive pause resume remove --server --tls --token-file' ;;
    reader/*) words='--all --json --since --change --dead-letter --unlabelled first end yes no default all --server --tls --token-file --quiet' ;;
    queue/) words='list create --json --server --tls --token-file' ;;
    queue/*) words='--json --reader --in-flight --timeout --retry --delay --attempts --dead-letter --keep --age --bytes --cap --server --tls --token-file --quiet' ;;
    topic/) words='list show create retain trim remove --server --tls --token-file' ;;
    topic/*) words='--json --partitions --compact --expire-keys --bytes --age --cap --change --all --whole-parts --append-time --force --server --tls --token-file --quiet' ;;
    group/) words='list show move keep pause resume remove --server --tls --token-file' ;;
    group/*) words='--json --since first end yes no --server --tls --token-file --quiet' ;;
    status/*) words='--json --server --tls --token-file --quiet' ;;
    report/*) words='--events --server --tls --token-file --quiet' ;;
    member/) words='list remove role --mount --server --tls --token-file' ;;
    member/*) words='--json --mount voter standby spare --server --tls --token-file --quiet' ;;
    transfer/*) words='--mount --server --tls --token-file --quiet' ;;
    compression/*) words='zstd none --server --tls --token-file --quiet' ;;
    ids/*) words='on off --server --tls --token-file --quiet' ;;
    cluster/) words='init raise override' ;;
    cluster/raise) words='--server --tls --token-file' ;;
    cluster/override) words='--server --tls --token-file' ;;
    cluster/*) words='--cluster --portable --kafka --no-dashboard --level' ;;
    token/) words='create list revoke --server --tls --token-file' ;;
    token/*) words='--grant --ttl --out --json --server --tls --token-file --quiet' ;;
    acl/) words='show set unset --server --tls --token-file' ;;
    acl/*) words='--json --force --server --tls --token-file --quiet' ;;
    cert/) words='init member client renew install' ;;
    cert/*) words='--cluster --days --host --out --new-key --kafka' ;;
    backup/*) words='--log --records-only --permitted-only --trim --trim-topic --check-all --same-cluster --server --tls --token-file --quiet' ;;
    restore/*) words='--log --no-retention --trim --name --cluster --salvage' ;;
    spool/) words='send --unchecked --server --tls --token-file' ;;
    spool/*) words='--unchecked --server --tls --token-file --quiet' ;;
    history/) words='save check --server --tls --token-file' ;;
    history/*) words='--now --all --server --tls --token-file --quiet' ;;
    verify/*) words='--any-cluster --json --digest' ;;
    recover/*) words='--json --yes --force' ;;
    help/*) words='' ;;
    version/*) words='' ;;
    *) words='--server --tls --token-file' ;;
    # end words
  esac
  echo "$words --help"
}

# Sets `typed` to the words up to the cursor. Bash also splits them at : = and @, as in n1:8400 and orders@1.
_clog_split() {
  local line=${COMP_LINE-} i piece
  for ((i = 0; i <= COMP_CWORD; i++)); do
    piece=${COMP_WORDS[i]}
    if ((i > 0)) && [[ -n $line && $line != [[:space:]]* ]]; then typed[-1]+=$piece; else typed+=("$piece"); fi
    line=${line#*"$piece"}
  done
}

# _clog_keep OPTION VALUE: remembers an option that says whom to ask. Nothing that was typed is evaluated.
_clog_keep() {
  local value=${2//[\"\']/}
  [ -n "$value" ] || return 0
  [[ $value != \~/* ]] || value=$HOME/${value:2}
  case $1 in
    --log) log=("$1" "$value") ;;
    --mount) mount=("$1" "$value") ;;
    *) server+=("$1" "$value") ;;
  esac
}

# _clog_names KIND [TOPIC]: offers what `clog KIND list` names within a second, if a shell leaves its characters alone.
_clog_names() {
  local program=${typed[0]/#\~\//$HOME/} name prefix=''
  if [[ $1 == reader && $word == ?*/* ]]; then prefix=${word%%/*}/ log=(--log "${word%%/*}"); fi
  type -P -- "$program" >/dev/null || program=clog
  [ "$1" != reader ] || server+=("${log[@]}")
  [ "$1" != member ] || server+=("${mount[@]}")
  compopt +o filenames 2>/dev/null
  COMPREPLY=()
  while read -r name; do
    name=$prefix$name
    [[ $name != "$word"* ]] || COMPREPLY+=("${name:${#word}-${#replaced}}")
  done < <(timeout -k 1 1 "$program" "$1" list "${@:2}" --json "${server[@]}" </dev/null 2>/dev/null |
    LC_ALL=C sed -n 's/^{\("topic":"[^"]*",\)\?"name":"\([A-Za-z0-9._@%-]*\)".*/\2/p')
}

_clog() {
  local typed=() server=() log=() mount=() plain=() i
  _clog_split
  local word=${typed[-1]} before=${typed[-2]}
  if [[ $word == --*=* ]]; then before=${word%%=*} word=${word#*=}; fi
  # The end of the word, which bash replaces.
  local replaced=${2-$word}
  word=${word#[\"\']}
  [[ $word == *"$replaced" ]] || word=$replaced
  for ((i = 1; i < ${#typed[@]} - 1; i++)); do
    case ${typed[i]} in
    # begin common: made by docs/commands.py
      --server | --tls | --token-file | --log | --mount) _clog_keep "${typed[i]}" "${typed[i + 1]}"; ((i++)) ;;
      --server=* | --tls=* | --token-file=* | --log=* | --mount=*) _clog_keep "${typed[i]%%=*}" "${typed[i]#*=}" ;;
      --allow-other | --guard | --read-only | --wait | --inotify | --stale-keys | --compact | --expire-keys | --whole-parts | --append-time | --keep)
        [[ ${typed[i + 1]} != @(yes|no) ]] || ((i++)) ;;
      --key | --header | --time | --due | --id | --at | --merge | --since | --until | --where | --history \
      | --life | -n | --reader | --exec | --jobs | --attempts | --dead-letter | --records | --from | \
      --if-version | --pid | -w | --timeout | -E | --conflict-exit-code | --once | --owner | --mode | \
      --fsname | --append-timeout | --long-lines | --spool | --spool-size | --metrics | --seconds | --size \
      | --outstanding | --connections | --rate | --bytes | --age | --cap | --in-flight | --retry | --delay \
      | --partitions | --events | --cluster | --level | --grant | --ttl | --out | --host | --days | --name) ((i++)) ;;
    # end common
      -*) ;;
      *) plain+=("${typed[i]}") ;;
    esac
  done
  case $before in
    # begin values: made by docs/commands.py
    --tls | --token-file | --spool | --events | --mount | --out) mapfile -t COMPREPLY < <(compgen -f -- "$word"); return ;;
    --allow-other | --guard | --read-only | --wait | --inotify | --stale-keys | --compact | --expire-keys | --whole-parts | --append-time | --keep) mapfile -t COMPREPLY < <(compgen -W 'yes no' -- "$word"); return ;;
    --long-lines) mapfile -t COMPREPLY < <(compgen -W 'refuse split' -- "$word"); return ;;
    --grant) mapfile -t COMPREPLY < <(compgen -W 'produce read consume observe admin' -- "$word"); return ;;
    --log) _clog_names log; return ;;
    --dead-letter) _clog_names log; return ;;
    --reader) _clog_names reader; return ;;
    # end values
  esac
  [[ $word == -* ]] || case ${plain[*]} in
    # begin names: made by docs/commands.py
    'read') _clog_names log; return ;;
    'tail') _clog_names log; return ;;
    'bench') _clog_names log; return ;;
    'trim') _clog_names log; return ;;
    'retain') _clog_names log; return ;;
    'reader list') _clog_names log; return ;;
    'status') _clog_names log; return ;;
    'log compact') _clog_names log; return ;;
    'log remove') _clog_names log; return ;;
    'reader move') _clog_names reader; return ;;
    'reader keep') _clog_names reader; return ;;
    'reader delivery') _clog_names reader; return ;;
    'reader holders') _clog_names reader; return ;;
    'reader failing') _clog_names reader; return ;;
    'reader waiting') _clog_names reader; return ;;
    'reader wake') _clog_names reader; return ;;
    'reader skip') _clog_names reader; return ;;
    'reader redrive') _clog_names reader; return ;;
    'reader pause') _clog_names reader; return ;;
    'reader resume') _clog_names reader; return ;;
    'reader remove') _clog_names reader; return ;;
    'topic show') _clog_names topic; return ;;
    'topic retain') _clog_names topic; return ;;
    'topic trim') _clog_names topic; return ;;
    'topic remove') _clog_names topic; return ;;
    'group list') _clog_names topic; return ;;
    'group show') _clog_names topic; return ;;
    "group show ${plain[2]-}") _clog_names group "${plain[2]}"; return ;;
    'group move') _clog_names topic; return ;;
    "group move ${plain[2]-}") _clog_names group "${plain[2]}"; return ;;
    'group keep') _clog_names topic; return ;;
    "group keep ${plain[2]-}") _clog_names group "${plain[2]}"; return ;;
    'group pause') _clog_names topic; return ;;
    "group pause ${plain[2]-}") _clog_names group "${plain[2]}"; return ;;
    'group resume') _clog_names topic; return ;;
    "group resume ${plain[2]-}") _clog_names group "${plain[2]}"; return ;;
    'group remove') _clog_names topic; return ;;
    "group remove ${plain[2]-}") _clog_names group "${plain[2]}"; return ;;
    'member remove') _clog_names member; return ;;
    'member role') _clog_names member; return ;;
    'transfer') _clog_names member; return ;;
    'token revoke') _clog_names token; return ;;
    # end names
  esac
  mapfile -t COMPREPLY < <(compgen -W "$(_clog_words "${plain[0]-}" "${plain[1]-}")" -- "$word")
  if [ ${#plain[@]} != 0 ] && [ ${#COMPREPLY[@]} = 0 ]; then mapfile -t COMPREPLY < <(compgen -f -- "$word"); fi
}

_clogd() {
  local word=${COMP_WORDS[COMP_CWORD]}
  mapfile -t COMPREPLY < <(compgen -W '--data --mount --name --peer --advertise --join --bootstrap --tls --tls-min --grpc --http --http-name
    --kafka --kafka-advertise --kafka-partitions --kafka-retention --kafka-auto-create --plaintext-from
    --level --memory --background --jwt-keys --jwt-issuer --jwt-audience --jwt-any-audience --trace --trace-sample --guard --allow-other --owner --mode --append-timeout --long-lines --inotify --spool --spool-size --stale-keys --config --check --reload --help --version' -- "$word")
  if [ ${#COMPREPLY[@]} = 0 ]; then mapfile -t COMPREPLY < <(compgen -f -- "$word"); fi
}

complete -o filenames -F _clog clog
complete -o filenames -F _clogd clogd
