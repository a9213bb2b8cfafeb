#!/bin/sh
# Generates Prisma's clients without using the network.
set -eu
# Prisma would download its schema engine, although only migrations need it.
export PRISMA_SCHEMA_ENGINE_BINARY=/usr/bin/false
export CHECKPOINT_DISABLE=1
for schema in prisma/*.prisma; do
  prisma generate --no-hints --schema "$schema"
done
