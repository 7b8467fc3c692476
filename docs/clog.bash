# bash completion for clog and clogd: commands, their second words and their options; files and folders for all else.

_clog_words() {
  local command=$1 second=$2
  case $command in
    append) echo --lines --json --at --key --header --time --null ;;
    read) echo --offsets --json --text --since --until -n -f --follow --reader --exec --jobs --attempts --dead-letter ;;
    reader) [ -n "$second" ] && echo --json --since first end yes no default in_flight= timeout= attempts= dead_letter= ||
        echo list create move keep delivery holders remove ;;
    tail) echo --records -n --from -f --follow --offsets --json --text ;;
    mount) echo --allow-other --owner --mode --guard --read-only --fsname --check --append-timeout --long-lines --inotify ;;
    bench) echo --records --seconds --size --outstanding --connections --rate --read --progress --json ;;
    log) [ -n "$second" ] && echo --json --force || echo list create remove ;;
    trim) echo --all ;;
    retain) echo --bytes --age --all --whole-parts ;;
    status) echo --json ;;
    member) [ -n "$second" ] && echo --json --mount voter standby spare || echo list remove role --mount ;;
    transfer) echo --mount ;;
    token) [ -n "$second" ] && echo --grant --ttl --out --json || echo create list revoke ;;
    acl) [ -n "$second" ] && echo --force --json || echo show set unset ;;
    cluster) [ -n "$second" ] && echo --cluster --portable || echo init ;;
    cert) [ -n "$second" ] && echo --cluster --host --out --days || echo init member client ;;
    backup) echo --log --records-only --permitted-only --trim --same-cluster ;;
    restore) echo --log --name --cluster ;;
    verify) echo --digest --any-cluster --json ;;
    recover) echo --yes --force --json ;;
    help) [ -n "$second" ] || _clog_words '' '' | tr ' ' '\n' | grep -v '^-' ;;
    '') echo append read reader tail mount bench log trim retain status member transfer token acl cluster cert backup restore verify recover help version --log --version ;;
  esac
  case $command in
    cluster | cert | restore | verify | recover | help | version) ;;
    *) echo --server --tls --token-file ;;
  esac
  echo --help
}

_clog() {
  local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]} command='' second='' i
  case $before in
    --tls | --mount | --token-file | --out) mapfile -t COMPREPLY < <(compgen -f -- "$word"); return ;;
    --grant) mapfile -t COMPREPLY < <(compgen -W 'produce consume observe admin' -- "$word"); return ;;
    --long-lines) mapfile -t COMPREPLY < <(compgen -W 'refuse split' -- "$word"); return ;;
    --guard | --inotify | --whole-parts) mapfile -t COMPREPLY < <(compgen -W 'yes no' -- "$word"); return ;;
  esac
  for ((i = 1; i < COMP_CWORD; i++)); do
    case ${COMP_WORDS[i]} in
      --server | --tls | --token-file | --log) ((i++)) ;;
      -*) ;;
      *) if [ -z "$command" ]; then command=${COMP_WORDS[i]}; elif [ -z "$second" ]; then second=${COMP_WORDS[i]}; fi ;;
    esac
  done
  mapfile -t COMPREPLY < <(compgen -W "$(_clog_words "$command" "$second")" -- "$word")
  if [ -n "$command" ] && [ ${#COMPREPLY[@]} = 0 ]; then mapfile -t COMPREPLY < <(compgen -f -- "$word"); fi
}

_clogd() {
  local word=${COMP_WORDS[COMP_CWORD]}
  mapfile -t COMPREPLY < <(compgen -W '--data --mount --name --peer --advertise --join --bootstrap --tls --tls-min --grpc --http --http-name
    --kafka --kafka-advertise --kafka-partitions --kafka-auto-create
    --jwt-keys --jwt-issuer --jwt-audience --jwt-any-audience --trace --trace-sample --guard --allow-other --owner --mode --append-timeout --long-lines --inotify --config --check --reload --help --version' -- "$word")
  if [ ${#COMPREPLY[@]} = 0 ]; then mapfile -t COMPREPLY < <(compgen -f -- "$word"); fi
}

complete -o filenames -F _clog clog
complete -o filenames -F _clogd clogd
