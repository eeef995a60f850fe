#!/bin/sh
# Runs a compiler's command line without the feature `mutants`.
#
# The tests enable that feature, and `cargo xtask compat` takes the tests' features to share their
# libraries. But the feature changes the API, and no user has it.
for argument; do
    shift
    if [ "$argument" = 'feature="mutants"' ]; then
        argument=without_mutants
    fi
    set -- "$@" "$argument"
done
exec "$@"
