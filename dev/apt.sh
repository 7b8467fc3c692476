# shellcheck shell=bash
# apt_apart FOLDER TYPE SUITE: fetches the lists of one of Debian's suites into the folder, and sets `apt` to the options that use
# them. TYPE is deb or deb-src. Nothing is installed, and apt's own state stays as it is.
apt_apart() {
  local mirror
  mirror=$("$(dirname "${BASH_SOURCE[0]}")/deps" mirror)
  mkdir -p "$1"/{lists,archives}/partial
  echo "$2 [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $3 main" >"$1/sources"
  apt=(-qq -o Dir::Etc::sourcelist="$1/sources" -o Dir::Etc::sourceparts=- -o Dir::State::lists="$1/lists"
    -o Dir::Cache="$1" -o Dir::State::status=/dev/null -o Acquire::Languages=none -o Acquire::Retries=3
    -o APT::Sandbox::User=root)
  apt-get "${apt[@]}" update --error-on=any
}
