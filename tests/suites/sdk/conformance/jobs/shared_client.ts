// Applications create their client in a module that handlers import too.

import * as sdk from 'jobq-sdk'

export const client = new sdk.Client({ timeout: '5s' })

/** Returns those of the package's exports that are missing here. */
export const handle = ({ exports }: { exports: string[] }) => exports.filter((name) => !(name in sdk))
