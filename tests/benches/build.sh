#!/usr/bin/env bash
# How long an author waits: for the first `cargo xtask gen`, from an empty target directory with the crates already
# downloaded, and from an edit of a number in spec/ to the new diff. Both on two cores.
#
#   tests/benches/build.sh [RUNS [COMMIT]]     RUNS edits are timed, 5 unless said; the median counts
#
# How fast a machine is, and who else uses it, matters more than most changes. So the edit is compared with a yardstick that
# is measured in turn with it: cargo builds and starts an otherwise empty program in which a number was edited, and which links
# the same crates. With a COMMIT, the same is measured of that commit.
#
# Works on copies of the tracked files; the repository and its target directory stay as they are.
set -euo pipefail

runs=${1:-5}
commit=${2:-}
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
unset CARGO_BUILD_JOBS CARGO_TARGET_DIR

mkdir "$scratch/now" "$scratch/then"
git ls-files -z | xargs -0 cp --parents --no-dereference --target-directory "$scratch/now"
if [[ $commit ]]; then git archive "$commit" | tar -x -C "$scratch/then"; fi

# Appends to the file `$scratch/NAME` how many seconds a command takes on two cores, by the clock and of processors: when
# others use the machine, only the second figure says something. It may end with one code only, so that a `diff` that finds
# something is no failure, and one that does not compile is.
seconds() {
    local name=$1 expected=$2 code=0 TIMEFORMAT='%R %U %S'
    shift 2
    { time taskset --cpu-list 0,1 "$@" >"$scratch/log" 2>&1 || code=$?; } 2>"$scratch/times"
    if ((code != expected)); then
        cat "$scratch/log" >&2
        echo "build.sh: \`$*\` in $PWD ended with $code" >&2
        exit 1
    fi
    awk '{ print $1, $2 + $3 }' "$scratch/times" >>"$scratch/$name"
}

# cold FOLDER: the first `gen`.
cold() {
    cd "$scratch/$1"
    cargo fetch --quiet
    seconds "cold-$1" 0 cargo --offline xtask gen
}

# edit FOLDER SIZE: gives Redis so much memory, and asks for the diff.
edit() {
    cd "$scratch/$1"
    sed -i -E "s/redis_memory: size!\(\"[0-9]+[KMG]iB\"\)/redis_memory: size!(\"$2\")/" spec/minimal.rs
    if ! grep -q "redis_memory: size!(\"$2\")" spec/minimal.rs; then
        echo "build.sh: spec/minimal.rs has no \`redis_memory: size!(\"…\")\` to edit" >&2
        exit 1
    fi
    seconds "edit-$1" 1 cargo --offline xtask diff
}

cold now
if [[ $commit ]]; then cold then; fi
# A team's own repository, from this Lurus.
cd "$scratch/now"
cargo --offline run --quiet --package lurus -- new "$scratch/team" --lurus "$scratch/now" >"$scratch/log"
cold team

# The empty program depends on the same crates as the description.
cd "$scratch/now"
mkdir -p empty/src
{
    printf '[package]\nname = "empty"\nedition = "2024"\n\n'
    sed -n '/^\[dependencies\]/,/^$/p; /^\[build-dependencies\]/,/^$/p' Cargo.toml
} >empty/Cargo.toml
sed -i 's/^members = \[/&"empty", /' Cargo.toml
empty() {
    cd "$scratch/now"
    # It never runs a command, but the linker cannot know that.
    cat >empty/src/main.rs <<PROGRAM
fn main() {
    println!("{}", $1);
    if std::env::args().len() > 1 {
        lurus::run(Vec::new);
    }
}
PROGRAM
    seconds empty 0 cargo --offline run --quiet --package empty
}
empty 0
rm "$scratch/empty"

sizes=(640MiB 512MiB)
for ((run = 0; run < runs; run++)); do
    empty $((run + 1))
    edit now "${sizes[run % 2]}"
    if [[ $commit ]]; then edit then "${sizes[run % 2]}"; fi
done

# median NAME: of both figures.
median() {
    local column
    for column in 1 2; do
        cut -d' ' -f$column "$scratch/$1" | sort -n | sed -n "$((($(wc -l <"$scratch/$1") + 1) / 2))p"
    done | paste -sd' '
}
# row TITLE NAME: the medians in seconds.
row() {
    # The figures are two words.
    # shellcheck disable=SC2046,SC2183
    printf '%-52s %8s s %8s s\n' "$1" $(median "$2")
}
# ratio TITLE NAME OTHER [BOUND]: of the medians.
ratio() {
    echo "$(median "$2") $(median "$3")" | awk -v title="$1" -v bound="${4:-}" \
        '{ printf "%-52s %8.2f   %8.2f   %8s\n", title, $1 / $3, $2 / $4, bound }'
}
cd "$scratch"
echo "machine: $(nproc) cores of $(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | head -n 1), $(awk '/MemTotal/ {printf "%.0f GiB", $2 / 1048576}' /proc/meminfo), load $(cut -d' ' -f1 /proc/loadavg); $(rustc --version)"
printf '%-52s %10s %10s %8s\n' 'on two cores' clock processor bound
ratio 'edit a number in spec/ -> diff, in empty programs' edit-now empty 3
if [[ $commit ]]; then
    ratio "cold gen of this repository, in those of $commit" cold-now cold-then
    ratio "cold gen of a team's repository, in those of $commit" cold-team cold-then
    ratio "edit -> diff, in those of $commit" edit-now edit-then
fi
row 'edit a number in spec/ -> diff' edit-now
row 'edit a number in an empty program -> its output' empty
row 'cold gen of this repository' cold-now
row "cold gen of a team's repository" cold-team
if [[ $commit ]]; then
    row "edit a number in spec/ -> diff, $commit" edit-then
    row "cold gen, $commit" cold-then
fi
