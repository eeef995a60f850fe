#!/bin/sh
# A rustdoc that writes JSON on the stable toolchain.
#
# Only rustdoc may see RUSTC_BOOTSTRAP. Build scripts watch it, so cargo would build everything again.
export RUSTC_BOOTSTRAP=1
exec "$(dirname "$0")/without-mutants.sh" rustdoc "$@" \
    -Z unstable-options --output-format json --cap-lints allow
