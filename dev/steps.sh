# shellcheck shell=bash
# The steps of dev/soak. It notes each one's time, and which have passed, so that a run can resume.
# shellcheck source=dev/total.sh
. dev/total.sh
resumes='' stage='' step_count=0 step_times=() processors=$(nproc) step_running=0
results=$output.steps # a file for each step of this run: its result, the tests that passed and failed, its seconds, its name
mkdir "$results"

# A pass holds for the same files, committed or not, and the same CLOG_* variables. Fails outside a git checkout.
steps_key() {
  {
    git rev-parse 'HEAD^{tree}' && git diff --no-ext-diff --binary HEAD &&
      git ls-files -z --others --exclude-standard | xargs -0r sha256sum -- &&
      env | grep ^CLOG_ | grep -v ^CLOG_KERNELS= | sort
  } 2>/dev/null | sha256sum | cut -c 1-16
}

# Until a step has ended, it counts as failed.
step_begin() {
  printf -v result '%s/%05d' "$results" $((++step_count))
  echo "FAILED 0 1 0 $stage: $1" >"$result"
}

step_run() {
  local output=$result.output passed=0 failed=0 begin=$SECONDS name="$stage: $1" word=FAILED key record
  key=$(steps_key) || key=''
  record=build/soak/$key/${name//[^a-zA-Z0-9.]/_}
  if [ -n "$resumes" ] && [ -s "$record" ]; then
    printf '\n==== %s: passed earlier\n' "$name"
    sed 's/^passed/earlier/' "$record" >"$result"
    return
  fi
  rm -f "$record"
  total_run "$name" "${@:2}" && word=passed
  echo "$word $passed $failed $((SECONDS - begin)) $name" >"$result"
  [ $word = passed ] && [ -n "$key" ] && [ "$key" = "$(steps_key)" ] && install -D -m 644 "$result" "$record"
  [ $word = passed ]
}

# step TITLE COMMAND...: as total_run.
step() {
  step_begin "$1"
  step_run "$@"
}

# step_beside TITLE COMMAND...: a step that uses one processor. As many run at once as there are processors.
step_beside() {
  step_begin "$1"
  # It counts them itself, because bash 5.2 cannot run the trap for Ctrl-C while it parses a command substitution.
  ((++step_running <= processors)) || wait -n
  (
    trap 'exit 130' INT # a script's & would have it ignore Ctrl-C
    step_run "$@"
  ) &
}

# steps_stage NAME: calls stage_NAME, and waits for its steps.
steps_stage() {
  local begin=$SECONDS
  stage=$1 step_running=0
  "stage_$1"
  wait
  step_times+=("$1 $((SECONDS - begin)) s")
}

# Lists the steps since the last call, and adds them to the total.
steps_report() {
  local result word good bad seconds name
  echo
  for result in "$results"/?????; do
    read -r word good bad seconds name <"$result"
    printf '%-7s %5d s  %s\n' "$word" "$seconds" "$name"
    passed=$((passed + good)) failed=$((failed + bad))
    [ "$word" != FAILED ] || incomplete=1
  done
  printf '%s, ' "${step_times[@]}"
  echo "$((SECONDS / 60)) minutes in all"
  rm "$results"/*
  step_times=()
}
