// Creates an image with a native addon.

import sharp from 'sharp'

export async function handle() {
  const image = sharp({ create: { width: 8, height: 8, channels: 3, background: 'red' } })
  return (await image.png().toBuffer()).length
}
