# shellcheck shell=sh
# The environment of all checks. TypeScript's script also reads this file, with a plain sh.

# Without -trimpath, the keys of Go's build cache contain the folder of the checkout, and each
# clone compiles everything again.
GOFLAGS=$(go env GOFLAGS)
case " $GOFLAGS " in
  *" -trimpath "*) ;;
  *) GOFLAGS="${GOFLAGS:+$GOFLAGS }-trimpath" ;;
esac
export GOFLAGS

# Many container images set this. Each worker of a test would then compile all its imports again.
unset PYTHONDONTWRITEBYTECODE

# Otherwise each "npm install" of a test asks the registry about every package that it already has.
export npm_config_prefer_offline=true

# What does not depend on the checkout is kept here, so that a fresh clone does not build it again.
CHECK_CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/fastqueue
export CHECK_CACHE
