#!/bin/sh
# Lints the TypeScript in this directory with the client's tools and rules.
set -eu
cd "$(dirname "$0")"
PATH=../typescript/node_modules/.bin:$PATH
prettier --config ../typescript/.prettierrc.json --check '**/*.{ts,tsx}'
eslint --config ../typescript/eslint.config.js --max-warnings 0 .
tsc
