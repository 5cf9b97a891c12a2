# shellcheck shell=sh
# The environment of all checks. scripts/go.sh and TypeScript's script read it with a plain sh.

# These are the build settings of a release. System tests and benchmarks need them to run what
# ships. The other checks use them to share one build cache, except for the step "test".
# - With cgo, Pebble would allocate its memory outside Go's heap, and compile a C library.
# - nomsgpack leaves out a codec of gin that no route uses.
# - Without -trimpath, the keys of Go's build cache contain the folder of the checkout, and each
#   clone compiles everything again.
RELEASE_TAGS=nomsgpack
GOFLAGS=$(go env GOFLAGS)
for release_flag in -trimpath "-tags=$RELEASE_TAGS"; do
  case " $GOFLAGS " in
    *" $release_flag "*) ;;
    *) GOFLAGS="${GOFLAGS:+$GOFLAGS }$release_flag" ;;
  esac
done
export GOFLAGS CGO_ENABLED=0

# Many container images set this. Each worker of a test would then compile all its imports again.
unset PYTHONDONTWRITEBYTECODE

# Otherwise each "npm install" of a test asks the registry about every package that it already has.
export npm_config_prefer_offline=true

# What does not depend on the checkout is kept here, so that a fresh clone does not build it again.
CHECK_CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue
export CHECK_CACHE

# Locks the file of a descriptor until that descriptor is closed. macOS has no flock, so checks of
# the same library must not overlap there.
lock_descriptor() {
  if command -v flock >/dev/null; then flock "$1"; fi
}
