# Records which steps have passed on which tree. `$tree` is the result of `hash_tree` at the start of the run,
# or empty if that failed.

# The steps whose result can change while the tree stays the same.
never_skipped=()

has_tree_changed=false

# Prints the hash of the tree that `git add --all` would stage, without writing to the repository.
hash_tree() (
  [[ -e .git ]] || return
  GIT_ALTERNATE_OBJECT_DIRECTORIES=$(git rev-parse --git-path objects) || return
  export GIT_ALTERNATE_OBJECT_DIRECTORIES
  export GIT_OBJECT_DIRECTORY=$scratch/objects
  export GIT_INDEX_FILE=$scratch/index
  mkdir -p "$GIT_OBJECT_DIRECTORY"
  git read-tree HEAD && git add --all && git write-tree
)

# pass_file NAME: prints the path of the file that exists if the step has passed.
pass_file() {
  echo "$JOBQ_CI_CACHE/passed/$tree/${origins[$1]}/$1"
}

has_passed() {
  [[ -e $(pass_file "$1") && " ${never_skipped[*]} " != *" $1 "* ]]
}

# If a file has changed since the run began, the step may have tested a mixture of two trees, so it counts for neither.
record_pass() {
  [[ -n $tree && $has_tree_changed == false ]] || return 0
  if [[ $(hash_tree) == "$tree" ]]; then
    install -D -m 644 /dev/null "$(pass_file "$1")"
  else
    echo "warning: files have changed during this run, so this step and later ones won't be recorded as passed"
    has_tree_changed=true
  fi
}

forget_pass() {
  rm -f "$(pass_file "$1")"
}
